// Runs Kafka's ClientCompatibilityTest once the client classes are loaded. The test has a fixed limit of 10 s, which
// class loading alone exceeds on a busy machine. Arguments: bootstrap, then those of the test.
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.tools.ClientCompatibilityTest;

public class WarmCompatibilityTest {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0]);
        try (var admin = Admin.create(config);
             var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            admin.describeCluster().nodes().get();
            producer.send(new ProducerRecord<>("warm-up", "")).get();
            consumer.listTopics();
        }
        ClientCompatibilityTest.main(Arrays.copyOfRange(args, 1, args.length));
    }
}
