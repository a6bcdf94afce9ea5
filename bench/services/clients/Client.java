// The Java producer and consumer of the service workload, with default settings. ../client.ts describes the commands.
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Client {
  static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));

  public static void main(String[] arguments) throws IOException {
    for (String line; (line = INPUT.readLine()) != null; System.out.println("closed")) {
      String[] words = line.split(" ");
      Map<String, Object> config = Map.of("bootstrap.servers", words[1]);
      int[] numbers = Arrays.stream(words).skip(3).mapToInt(Integer::parseInt).toArray();
      int[] phases = {numbers[3], numbers[4]};
      if (words[0].equals("produce")) produce(config, words[2], numbers[1], numbers[2], phases);
      else consume(config, words[2], numbers[0], phases);
    }
  }

  static void checkpoint(String report) throws IOException {
    System.out.println(report);
    INPUT.readLine();
  }

  static void produce(Map<String, Object> config, String topic, int rate, int bytes, int[] phases) throws IOException {
    byte[] padding = new byte[bytes];
    new Random().nextBytes(padding);
    try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.partitionsFor(topic);
      for (int records : phases) {
        long start = System.nanoTime();
        for (int index = 0; index < records; index++) {
          long due = start + index * 1_000_000_000L / rate;
          long wait = due - System.nanoTime();
          if (wait > 500_000) LockSupport.parkNanos(wait);
          byte[] value = ByteBuffer.wrap(padding.clone()).putLong(Math.min(due, System.nanoTime())).array();
          producer.send(new ProducerRecord<>(topic, Integer.toString(index).getBytes(), value));
        }
        producer.flush();
        checkpoint("ok");
      }
    }
  }

  static void consume(Map<String, Object> config, String topic, int count, int[] phases) throws IOException {
    List<TopicPartition> partitions = IntStream.range(0, count).mapToObj(i -> new TopicPartition(topic, i)).toList();
    try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(partitions);
      consumer.seekToEnd(partitions);
      partitions.forEach(consumer::position);
      checkpoint("ok");
      for (int records : phases) receive(consumer, records);
    }
  }

  static void receive(KafkaConsumer<byte[], byte[]> consumer, int records) throws IOException {
    long[] times = new long[2 * records];
    int length = 0;
    while (length < times.length) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) {
        long sent = ByteBuffer.wrap(record.value()).getLong();
        times[length++] = sent;
        times[length++] = System.nanoTime() - sent;
      }
    }
    // The line of a long run is too large to build on the heap.
    var line = new PrintWriter(System.out);
    for (int index = 0; index < length; index++) line.append(index == 0 ? "" : " ").print(times[index]);
    line.flush();
    checkpoint("");
  }
}
