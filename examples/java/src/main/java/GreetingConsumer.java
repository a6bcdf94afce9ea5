import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.RoundRobinAssignor;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints greetings as a member of a consumer group, until Ctrl-C or SIGTERM. */
public final class GreetingConsumer {
  private static final String GROUP_ID = Settings.env("GROUP_ID", "greetings-java");

  public static void main(String[] args) throws InterruptedException {
    Settings.checkConnection();
    Shutdown.run(GreetingConsumer::consume);
  }

  /** Your work goes here. After a crash it may get a record again, so make it safe to repeat. */
  private static void handle(ConsumerRecord<String, String> record) {
    System.out.println("received partition=%d offset=%d key=%s value=%s"
        .formatted(record.partition(), record.offset(), record.key(), record.value()));
  }

  private static int consume() {
    var settings = Settings.connection();
    settings.put("client.id", "java-consumer");
    settings.put("group.id", GROUP_ID);
    // A new group starts at the oldest record.
    settings.put("auto.offset.reset", "earliest");
    // With automatic commits, close() would commit a whole batch although handle() has thrown halfway through it.
    settings.put("enable.auto.commit", "false");
    // Skips the records of aborted transactions.
    settings.put("isolation.level", "read_committed");
    // The members of a group need a common assignor, and this is the Node client's default.
    settings.put("partition.assignment.strategy", RoundRobinAssignor.class.getName());

    // Closing the consumer leaves the group, so that other members take over the partitions
    // without waiting for a timeout.
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(Settings.TOPIC));
      System.err.printf("reading %s in group %s; press Ctrl-C to stop%n", Settings.TOPIC, GROUP_ID);
      while (!Shutdown.isRequested()) {
        var records = consumer.poll(Duration.ofMillis(500));
        if (records.isEmpty()) continue;
        records.forEach(GreetingConsumer::handle);
        try {
          consumer.commitSync();
        } catch (CommitFailedException | RebalanceInProgressException error) {
          System.err.println("the group has rebalanced, so the last records will be processed again");
        }
      }
    }
    return 0;
  }
}
