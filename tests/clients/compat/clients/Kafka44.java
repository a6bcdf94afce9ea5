// Uses the request versions that Kafka 4.4 added, and prints the results. Arguments: scenario, bootstrap, a unique name.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Kafka44 {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("misrouted")) misrouted(args[1], args[2]);
        else groups(args[1], args[2]);
    }

    /** The bootstrap broker advertises the address of a broker of another cluster. Admin does not send the ids. */
    static void misrouted(String bootstrap, String name) throws Exception {
        for (boolean check : List.of(false, true)) {
            int timeoutMs = check ? 5_000 : 60_000;
            Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "metadata.cluster.check.enable", check,
                    "enable.idempotence", false, "linger.ms", 0, "request.timeout.ms", timeoutMs,
                    "delivery.timeout.ms", timeoutMs);
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                print("check=" + check, producer.send(new ProducerRecord<>(name, "value")));
            }
        }
    }

    static void groups(String bootstrap, String name) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
            System.out.println("share.version: " + features.get("share.version").maxVersionLevel());
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
            Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", name,
                    "group.id", name, "group.protocol", "consumer", "enable.auto.commit", false);
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                consumer.subscribe(List.of(name));
                while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(100));
                producer.initTransactions();
                var member = consumer.groupMetadata();
                System.out.println("stale epoch: " + commit(producer, name, changed(member, name, 0)));
                System.out.println("missing group: " + commit(producer, name, changed(member, name + "-missing", 1)));
                System.out.println("current epoch: " + commit(producer, name, member));
                var committed = consumer.committed(consumer.assignment());
                System.out.println("offset: " + committed.get(new TopicPartition(name, 0)).offset());
                print("delete with a member", admin.deleteConsumerGroups(List.of(name)).all());
            }
            print("delete", admin.deleteConsumerGroups(List.of(name)).all());
            print("delete again", admin.deleteConsumerGroups(List.of(name)).all());
        }
    }

    @SuppressWarnings("removal")
    static ConsumerGroupMetadata changed(ConsumerGroupMetadata member, String groupId, int epoch) {
        return new ConsumerGroupMetadata(groupId, epoch, member.memberId(), Optional.empty());
    }

    /** Returns the error of TxnOffsetCommit, which the producer reveals only in the message of its exception. */
    static Errors commit(KafkaProducer<String, String> producer, String topic, ConsumerGroupMetadata member) {
        producer.beginTransaction();
        try {
            producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(7)), member);
            producer.commitTransaction();
            return Errors.NONE;
        } catch (CommitFailedException failure) {
            producer.abortTransaction();
            for (var error : Errors.values()) if (failure.getMessage().endsWith(error.message())) return error;
            throw failure;
        }
    }

    static void print(String label, Future<?> result) throws InterruptedException {
        try {
            result.get();
            System.out.println(label + ": ok");
        } catch (ExecutionException failure) {
            System.out.println(label + ": " + failure.getCause().getClass().getSimpleName());
        }
    }
}
