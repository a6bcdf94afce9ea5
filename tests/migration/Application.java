// The producers and consumer groups that are migrated. Reads commands from stdin, prints "done" after each, and prints
// "sent ID" for each acknowledged or committed record and "read GROUP ID" for each record that a group receives.
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class Application {
  interface Work { void run() throws Exception; }

  static final List<String> TOPICS = List.of("orders", "payments", "profiles", "history", "trimmed");
  static final List<Thread> producers = new ArrayList<>(), consumers = new ArrayList<>();
  static volatile boolean isProducing, isConsuming;
  static Properties cluster;
  static int phase;

  public static void main(String[] args) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; System.out.println("done")) {
      String[] words = line.split(" ", 2);
      if (words[0].equals("start")) start(words[1]);
      else if (words[0].equals("stop")) stop();
      else for (String group : List.of("fast", "slow")) consume(group, true);
    }
    System.exit(0);
  }

  static void start(String file) throws Exception {
    cluster = new Properties();
    cluster.load(new FileReader(file));
    phase++;
    isProducing = isConsuming = true;
    producers.add(thread(Application::produce));
    producers.add(thread(Application::transact));
    for (String group : List.of("fast", "slow")) consumers.add(thread(() -> consume(group, false)));
  }

  static void stop() throws Exception {
    isConsuming = false;
    for (Thread thread : consumers) thread.join();
    isProducing = false;
    for (Thread thread : producers) thread.join();
  }

  static Thread thread(Work work) {
    var thread = new Thread(() -> {
      try {
        work.run();
      } catch (Exception error) {
        error.printStackTrace();
        System.exit(1);
      }
    });
    thread.start();
    return thread;
  }

  static Properties settings(Map<String, String> own) {
    var all = new Properties();
    all.putAll(cluster);
    all.putAll(own);
    return all;
  }

  static KafkaProducer<String, String> producer(Map<String, String> own) {
    return new KafkaProducer<>(settings(own), new StringSerializer(), new StringSerializer());
  }

  static void produce() throws Exception {
    try (var producer = producer(Map.of("compression.type", "lz4"))) {
      for (int n = 0; isProducing; n++, Thread.sleep(100)) {
        var sends = new LinkedHashMap<String, Future<RecordMetadata>>();
        for (int i = 0; i < 20; i++) {
          String id = "orders:" + phase + "." + n + "." + i;
          var record = new ProducerRecord<>("orders", id, id);
          record.headers().add("trace", i == 0 ? null : id.getBytes());
          sends.put(id, producer.send(record));
        }
        String key = "user" + n % 23, value = n % 7 == 0 ? null : "profiles:" + phase + "." + n;
        sends.put("profile " + key + " " + value, producer.send(new ProducerRecord<>("profiles", key, value)));
        for (var send : sends.entrySet()) {
          send.getValue().get();
          System.out.println("sent " + send.getKey());
        }
      }
    }
  }

  static void transact() throws Exception {
    try (var producer = producer(Map.of("transactional.id", "payments"))) {
      producer.initTransactions();
      for (int n = 0; isProducing; n++, Thread.sleep(200)) {
        boolean isAborted = n % 3 == 1;
        var ids = new ArrayList<String>();
        for (int i = 0; i < 4; i++) ids.add((isAborted ? "aborted:" : "payments:") + phase + "." + n + "." + i);
        producer.beginTransaction();
        for (String id : ids) producer.send(new ProducerRecord<>("payments", id, id));
        producer.flush();
        if (isAborted) producer.abortTransaction();
        else producer.commitTransaction();
        if (!isAborted) for (String id : ids) System.out.println("sent " + id);
      }
    }
  }

  /** After the first phase, a missing or invalid offset resets to the log end, which the ledger sees as skipping. */
  static void consume(String group, boolean drains) throws Exception {
    boolean isSlow = group.equals("slow") && !drains;
    var own = Map.of("group.id", group, "group.protocol", group.equals("slow") ? "classic" : "consumer",
      "enable.auto.commit", "false", "isolation.level", "read_committed", "max.poll.records", isSlow ? "10" : "500",
      "auto.offset.reset", phase == 1 ? "earliest" : "latest");
    try (var consumer = new KafkaConsumer<>(settings(own), new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(TOPICS);
      while (drains ? !isAtEnd(consumer) : isConsuming) {
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          System.out.println("read " + group + " " + record.value());
        }
        consumer.commitSync();
        Thread.sleep(isSlow ? 300 : 100);
      }
    }
  }

  static boolean isAtEnd(Consumer<String, String> consumer) {
    Set<TopicPartition> assigned = consumer.assignment();
    var ends = consumer.endOffsets(assigned);
    return !assigned.isEmpty() && assigned.stream().allMatch(each -> consumer.position(each) >= ends.get(each));
  }
}
