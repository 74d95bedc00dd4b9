<project xmlns="http://maven.apache.org/POM/4.0.0">
<modelVersion>4.0.0</modelVersion>
<groupId>x</groupId><artifactId>router</artifactId><version>1</version>
<properties><hadoop.version>3.4.1</hadoop.version></properties>
<!-- The router's other dependencies are those of pom.xml, whose version this must equal. -->
<dependencies>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs-rbf</artifactId><version>${hadoop.version}</version><exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-federation-balance</artifactId><version>${hadoop.version}</version><exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
</dependencies>
</project>
