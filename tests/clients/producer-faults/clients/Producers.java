// Hosts Java producers, and runs the operations of ../producer.ts on them.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

public class Producers {
  static final Pattern FIELD = Pattern.compile("\"(\\w+)\":\"?([^\",}]*)");
  static final Map<String, Producer<String, String>> producers = new ConcurrentHashMap<>();

  public static void main(String[] args) {
    System.out.println("{\"version\":\"Java\"}");
    var threads = new HashMap<String, ExecutorService>();
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      var request = new HashMap<String, String>();
      FIELD.matcher(lines.nextLine()).results().forEach(field -> request.put(field.group(1), field.group(2)));
      var name = request.get("producer");
      threads.computeIfAbsent(name, key -> Executors.newSingleThreadExecutor()).execute(() -> run(request));
      if (request.get("operation").equals("close")) threads.remove(name).shutdown();
    }
    System.exit(0);
  }

  static void run(Map<String, String> request) {
    var name = request.get("producer");
    var producer = producers.get(name);
    try {
      switch (request.get("operation")) {
        case "open" -> open(name, request.get("bootstrap"), request.get("transactionalId"));
        case "begin" -> producer.beginTransaction();
        case "send" -> {
          var partition = Integer.valueOf(request.get("partition"));
          var record = new ProducerRecord<>(request.get("topic"), partition, request.get("key"), request.get("value"));
          producer.send(record, (metadata, error) -> respond(request, error));
          return;
        }
        case "offset" -> {
          var offset = new OffsetAndMetadata(Long.parseLong(request.get("offset")));
          var offsets = Map.of(new TopicPartition(request.get("topic"), 0), offset);
          producer.sendOffsetsToTransaction(offsets, new ConsumerGroupMetadata(request.get("group")));
        }
        case "commit" -> producer.commitTransaction();
        case "abort" -> producer.abortTransaction();
        case "close" -> producers.remove(name).close(Duration.ZERO);
      }
      respond(request, null);
    } catch (RuntimeException error) {
      respond(request, error);
    }
  }

  static void open(String name, String bootstrap, String transactionalId) {
    var config = new HashMap<String, Object>(Map.of(
        "bootstrap.servers", bootstrap, "linger.ms", 2, "retry.backoff.ms", 250, "request.timeout.ms", 2500,
        "delivery.timeout.ms", 3000, "max.block.ms", 20000, "transaction.timeout.ms", 30000));
    if (!transactionalId.isEmpty()) config.put("transactional.id", transactionalId);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producers.put(name, producer);
    if (!transactionalId.isEmpty()) producer.initTransactions();
  }

  static void respond(Map<String, String> request, Exception error) {
    var text = error == null ? "null" : "\"" + error.toString().replaceAll("[^\\w .:-]", " ") + "\"";
    System.out.println("{\"id\":" + request.get("id") + ",\"answer\":" + text + "}");
  }
}
