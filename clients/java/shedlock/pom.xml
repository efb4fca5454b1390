<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
    xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.example.tenure</groupId>
  <artifactId>shedlock-provider-tenure</artifactId>
  <version>0.21.0</version>
  <name>ShedLock provider for tenure</name>
  <description>A ShedLock lock provider that uses the tenure sidecar instead of a database</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- The Javadoc plugin reads this property. -->
    <excludePackageNames>tenure.shedlock.internal</excludePackageNames>
  </properties>
  <dependencies>
    <dependency>
      <groupId>com.example.tenure</groupId>
      <artifactId>tenure-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- The application has it, in a version of its own. -->
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>7.13.0</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
        <configuration>
          <archive>
            <manifestEntries>
              <!-- Java derives the same name from the file of a release without this entry. -->
              <Automatic-Module-Name>shedlock.provider.tenure</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
