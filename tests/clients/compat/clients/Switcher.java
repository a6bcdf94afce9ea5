// Writes in transactions while the cluster changes their protocol: bootstrap, topic. Prints what it saw.
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.FeatureUpdate.UpgradeType;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Switcher {
    private static final int PARTITIONS = 3;
    /** Connections are closed after this idle time; the client learns of features when it reconnects. */
    private static final long IDLE_MS = 100;

    private final Admin admin;
    private final KafkaProducer<String, String> producer;
    private final String topic;
    private final List<String> written = new ArrayList<>();

    Switcher(String bootstrap, String topic) {
        this.topic = topic;
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap, "transactional.id", topic,
                "connections.max.idle.ms", IDLE_MS), new StringSerializer(), new StringSerializer());
    }

    public static void main(String[] args) throws Exception {
        var switcher = new Switcher(args[0], args[1]);
        switcher.producer.initTransactions();
        switcher.use(2);
        switcher.change(1, UpgradeType.SAFE_DOWNGRADE);
        switcher.use(1);
        switcher.change(2, UpgradeType.UPGRADE);
        switcher.use(2);
        switcher.change(0, UpgradeType.SAFE_DOWNGRADE);
        switcher.use(0);
        switcher.change(2, UpgradeType.UPGRADE);
        switcher.use(2);
        switcher.producer.close();
        System.out.println(switcher.read(args[0]).equals(switcher.written) ? "all read, in order" : "not what was written");
        switcher.admin.close();
    }

    /** Changes the level while a transaction is open, and continues that transaction. */
    private void change(int level, UpgradeType direction) throws Exception {
        producer.beginTransaction();
        send("before " + level);
        var update = Map.of("transaction.version", new FeatureUpdate((short) level, direction));
        admin.updateFeatures(update, new UpdateFeaturesOptions()).all().get();
        Thread.sleep(3 * IDLE_MS);
        send("after " + level);
        producer.commitTransaction();
    }

    /** Until the client uses the protocol of the level: only the newer one has an epoch for each transaction. */
    private void use(int level) throws Exception {
        for (int round = 0;; round++) {
            producer.beginTransaction();
            send("aborted");
            producer.abortTransaction();
            written.subList(written.size() - PARTITIONS, written.size()).clear();
            int before = epoch();
            producer.beginTransaction();
            send("round " + round);
            producer.commitTransaction();
            if ((epoch() > before) == (level >= 2)) break;
            Thread.sleep(3 * IDLE_MS);
        }
        System.out.println("uses " + level);
    }

    private int epoch() throws Exception {
        return admin.describeTransactions(List.of(topic)).description(topic).get().producerEpoch();
    }

    private void send(String value) throws Exception {
        for (int partition = 0; partition < PARTITIONS; partition++) {
            producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
            written.add(value);
        }
    }

    /** Partition by partition, woven as they were written. */
    private List<String> read(String bootstrap) {
        var config = Map.<String, Object>of("bootstrap.servers", bootstrap, "isolation.level", "read_committed",
                "auto.offset.reset", "earliest");
        List<List<String>> found = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                var place = new TopicPartition(topic, partition);
                consumer.assign(List.of(place));
                consumer.seekToBeginning(List.of(place));
                long end = consumer.endOffsets(List.of(place)).get(place);
                List<String> values = new ArrayList<>();
                while (consumer.position(place) < end) {
                    for (var record : consumer.poll(Duration.ofMillis(200))) values.add(record.value());
                }
                found.add(values);
            }
        }
        List<String> woven = new ArrayList<>();
        for (int at = 0; at < found.get(0).size(); at++) for (var values : found) woven.add(values.get(at));
        return woven;
    }
}
