<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.weirstream</groupId>
  <artifactId>sdktest</artifactId>
  <version>1</version>
  <properties>
    <buildDirectory>target</buildDirectory>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <build>
    <directory>${buildDirectory}</directory>
  </build>
  <dependencies>
    <dependency>
      <groupId>org.apache.flink</groupId>
      <artifactId>statefun-sdk-java</artifactId>
      <version>3.3.0</version>
      <exclusions>
        <!-- Never published in this version; the SDK's jar has all of it inside. -->
        <exclusion>
          <groupId>org.apache.flink</groupId>
          <artifactId>statefun-protocol-shaded</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
