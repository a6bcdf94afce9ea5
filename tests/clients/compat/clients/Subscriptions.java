import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * What Java clients ask for by topic id or by a name that cannot be: prints a line for each answer.
 * Arguments: bootstrap address, topic.
 */
public class Subscriptions {
  public static void main(String[] arguments) throws Exception {
    var server = Map.<String, Object>of("bootstrap.servers", arguments[0]);
    var topic = arguments[1];
    try (var admin = Admin.create(server)) {
      admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
      var id = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).topicId();
      var byId = admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))).allTopicIds().get().get(id);
      System.out.println("described by id: " + byId.name());
      try {
        admin.describeAcls(AclBindingFilter.ANY).values().get();
      } catch (java.util.concurrent.ExecutionException e) {
        System.out.println("access rules: " + e.getCause().getClass().getSimpleName());
      }
    }
    try (var producer = new KafkaProducer<>(server, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(topic, "a record")).get();
    }
    read(arguments[0], topic);
    impossible(arguments[0]);
  }

  /** The broker resolves the pattern, and the client asks for the topics by the ids that it was assigned. */
  private static void read(String bootstrap, String topic) {
    try (var consumer = consumer(bootstrap, topic, "consumer")) {
      consumer.subscribe(new SubscriptionPattern(topic.substring(0, topic.length() - 1) + ".*"));
      for (var end = System.nanoTime() + 60_000_000_000L; System.nanoTime() < end; ) {
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          System.out.println("read by pattern: " + record.value());
          return;
        }
      }
    }
  }

  private static void impossible(String bootstrap) {
    try (var consumer = consumer(bootstrap, "impossible", "classic")) {
      consumer.subscribe(List.of("my topic"));
      for (var end = System.nanoTime() + 60_000_000_000L; System.nanoTime() < end; ) consumer.poll(Duration.ofMillis(200));
    } catch (InvalidTopicException e) {
      System.out.println("impossible: " + e.invalidTopics());
    }
  }

  private static KafkaConsumer<String, String> consumer(String bootstrap, String group, String protocol) {
    var settings = Map.<String, Object>of(
        "bootstrap.servers", bootstrap, "group.id", group, "group.protocol", protocol,
        "auto.offset.reset", "earliest", "allow.auto.create.topics", "false");
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }
}
