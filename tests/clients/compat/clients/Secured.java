import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.HashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Over TLS and SASL. Arguments: bootstrap, CA, mechanism, user, password or URL of tokens, topic, value. */
public class Secured {
  public static void main(String[] a) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", a[0], "security.protocol", "SASL_SSL",
        "ssl.truststore.type", "PEM", "ssl.truststore.location", a[1], "sasl.mechanism", a[2]));
    var modules = "org.apache.kafka.common.security.";
    if (a[2].equals("OAUTHBEARER")) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", a[4]);
      settings.put("sasl.login.callback.handler.class", modules + "oauthbearer.OAuthBearerLoginCallbackHandler");
      settings.put("sasl.oauthbearer.token.endpoint.url", a[4]);
      settings.put("sasl.jaas.config", modules + "oauthbearer.OAuthBearerLoginModule required clientId=\"" + a[3] + "\" clientSecret=\"x\";");
    } else {
      var module = a[2].equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
      settings.put("sasl.jaas.config", modules + module + " required username=\"" + a[3] + "\" password=\"" + a[4] + "\";");
    }
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(a[5], a[6])).get();
    } catch (Exception e) {
      throw new RuntimeException(e);
    }
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      var place = List.of(new TopicPartition(a[5], 0));
      consumer.assign(place);
      consumer.seekToBeginning(place);
      for (var end = System.nanoTime() + 60_000_000_000L; System.nanoTime() < end; ) {
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          System.out.println("read: " + record.value());
          return;
        }
      }
    }
  }
}
