<project xmlns="http://maven.apache.org/POM/4.0.0">
<modelVersion>4.0.0</modelVersion>
<groupId>x</groupId><artifactId>distcp</artifactId><version>1</version>
<!-- The newest release of Hadoop's DistCp with its local job runner, for make bench-copies. -->
<dependencies>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client</artifactId><version>3.5.0</version></dependency>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-distcp</artifactId><version>3.5.0</version></dependency>
</dependencies>
</project>
