import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeClusterOptions;

/** What the producer and the consumer share: the topic and the connection settings. */
final class Settings {
  static final String BOOTSTRAP = env("BOOTSTRAP", "127.0.0.1:9092");
  /** The broker creates the topic on first use. In production, create topics yourself. */
  static final String TOPIC = env("TOPIC", "greetings");

  static String env(String name, String fallback) {
    return System.getenv().getOrDefault(name, fallback);
  }

  static Properties connection() {
    var settings = new Properties();
    settings.put("bootstrap.servers", BOOTSTRAP);
    String caFile = env("TLS_CA_FILE", "");
    String username = env("SASL_USERNAME", "");
    if (!caFile.isEmpty()) {
      settings.put("security.protocol", "SSL");
      settings.put("ssl.truststore.type", "PEM");
      settings.put("ssl.truststore.location", caFile);
    }
    if (!username.isEmpty()) {
      settings.put("security.protocol", caFile.isEmpty() ? "SASL_PLAINTEXT" : "SASL_SSL");
      settings.put("sasl.mechanism", "SCRAM-SHA-512");
      settings.put(
          "sasl.jaas.config",
          "org.apache.kafka.common.security.scram.ScramLoginModule required username=%s password=%s;"
              .formatted(quoted(username), quoted(env("SASL_PASSWORD", ""))));
    }
    return settings;
  }

  /** Exits if the address or the credentials are wrong, instead of retrying for a long time. */
  static void checkConnection() throws InterruptedException {
    try (var admin = Admin.create(connection())) {
      admin.describeCluster(new DescribeClusterOptions().timeoutMs(10_000)).clusterId().get();
    } catch (ExecutionException error) {
      System.err.printf("cannot connect to %s: %s%n", BOOTSTRAP, error.getCause().getMessage());
      System.exit(1);
    }
  }

  private static String quoted(String text) {
    return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }
}
