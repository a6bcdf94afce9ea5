import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends COUNT greetings, ten per second, and prints where the broker has stored each one. */
public final class GreetingProducer {
  private static final List<String> KEYS = List.of("ada", "alan", "barbara", "edsger", "grace");
  private static final int COUNT = Integer.parseInt(Settings.env("COUNT", "10"));

  public static void main(String[] args) throws InterruptedException {
    Settings.checkConnection();
    Shutdown.run(GreetingProducer::produce);
  }

  private static int produce() throws InterruptedException {
    var settings = Settings.connection();
    settings.put("client.id", "java-producer");
    // A record counts as sent only when every in-sync replica has it.
    settings.put("acks", "all");
    // The broker recognizes a retry, and does not store the record twice.
    settings.put("enable.idempotence", "true");
    // Retries for long enough to outlast a failover, and then reports an error.
    settings.put("delivery.timeout.ms", "30000");
    settings.put("request.timeout.ms", "10000");

    var failed = new AtomicBoolean();
    // Closing the producer waits for the result of every queued record. Without it, the last records are lost at exit.
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 1; number <= COUNT && !Shutdown.isRequested() && !failed.get(); number++) {
        String key = KEYS.get(number % KEYS.size());
        String value = "hello " + number + " from java";
        // send() only queues the record. Its result arrives in the callback.
        producer.send(new ProducerRecord<>(Settings.TOPIC, key, value), (stored, error) -> {
          if (error == null) {
            System.out.println("sent partition=%d offset=%d key=%s value=%s"
                .formatted(stored.partition(), stored.offset(), key, value));
          } else {
            System.err.println("delivery failed: " + error.getMessage());
            failed.set(true);
          }
        });
        Thread.sleep(100);
      }
    }
    return failed.get() ? 1 : 0;
  }
}
