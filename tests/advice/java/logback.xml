<configuration>
  <appender name="file" class="ch.qos.logback.core.FileAppender">
    <file>/dev/null</file>
    <encoder><pattern>%d %level [%thread] %logger %msg%n</pattern></encoder>
  </appender>
  <root><appender-ref ref="file"/></root>
</configuration>
