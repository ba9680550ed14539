<!-- What the Java programs of the tests need. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>brigade</groupId>
  <artifactId>drivers</artifactId>
  <version>0</version>
  <dependencies>
    <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
    <dependency><groupId>redis.clients</groupId><artifactId>jedis</artifactId><version>8.0.2</version></dependency>
    <dependency><groupId>io.lettuce</groupId><artifactId>lettuce-core</artifactId><version>7.9.0.RELEASE</version></dependency>
  </dependencies>
</project>
