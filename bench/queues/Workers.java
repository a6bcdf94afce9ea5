// Share consumers with default settings, one per thread, that sleep for each job.
// Arguments: bootstrap address, name of the topic and group, workers, milliseconds per job, jobs.
// Prints the wall time, in milliseconds, at which every job has finished once.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class Workers {
  static final Set<String> finished = ConcurrentHashMap.newKeySet();

  public static void main(String[] args) throws Exception {
    int jobs = Integer.parseInt(args[4]);
    CountDownLatch left = new CountDownLatch(jobs);
    for (int index = 0; index < Integer.parseInt(args[2]); index++) {
      new Thread(() -> work(args[0], args[1], Long.parseLong(args[3]), left)).start();
    }
    left.await();
    System.out.println(System.currentTimeMillis());
    System.exit(0);
  }

  static void work(String bootstrap, String name, long jobMs, CountDownLatch left) {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", name);
    try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of(name));
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          Thread.sleep(jobMs);
          if (finished.add(record.partition() + ":" + record.offset())) left.countDown();
        }
      }
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }
}
