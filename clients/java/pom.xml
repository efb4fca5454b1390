<?xml version="1.0" encoding="UTF-8"?>
<!-- `mvn install` here builds all packages. This file itself is none. -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
    xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.example.tenure</groupId>
  <artifactId>tenure-java</artifactId>
  <version>0.21.0</version>
  <packaging>pom</packaging>
  <modules>
    <module>client</module>
    <module>shedlock</module>
    <module>integrations/spring</module>
  </modules>
  <properties>
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>
</project>
