<project xmlns="http://maven.apache.org/POM/4.0.0">
<modelVersion>4.0.0</modelVersion>
<groupId>x</groupId><artifactId>old</artifactId><version>1</version>
<!-- The release of Hadoop that -Dhadoop.version names. The test jar has the daemons' web
     applications. jdk.tools is excluded because the Java that runs Maven lacks it. -->
<dependencies>
<!-- Without this line, Maven chooses an httpclient with which Hadoop 2.7 cannot upload images. -->
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-auth</artifactId><version>${hadoop.version}</version></dependency>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><version>${hadoop.version}</version><exclusions><exclusion><groupId>jdk.tools</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs</artifactId><version>${hadoop.version}</version><exclusions><exclusion><groupId>jdk.tools</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs</artifactId><version>${hadoop.version}</version><type>test-jar</type><exclusions><exclusion><groupId>jdk.tools</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
</dependencies>
<profiles><profile>
<!-- Hadoop 2.7 has its client in hadoop-hdfs. -->
<id>separate-client</id>
<activation><property><name>hadoop.version</name><value>!2.7.7</value></property></activation>
<dependencies>
<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-hdfs-client</artifactId><version>${hadoop.version}</version></dependency>
</dependencies>
</profile></profiles>
</project>
