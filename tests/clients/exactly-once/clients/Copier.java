// Copies a topic in transactions, with the offsets and each number doubled: bootstrap, from, to, id. Never ends.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Copier {
    private static final int ABORT_EACH = 7;

    private final KafkaConsumer<String, String> consumer;
    private final KafkaProducer<String, String> producer;
    private final String to;
    private int transactions = 0;

    private Copier(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer, String to) {
        this.consumer = consumer;
        this.producer = producer;
        this.to = to;
    }

    public static void main(String[] args) {
        while (true) {
            try (var consumer = new KafkaConsumer<>(consumerConfig(args), new StringDeserializer(), new StringDeserializer());
                    var producer = new KafkaProducer<>(producerConfig(args), new StringSerializer(), new StringSerializer())) {
                producer.initTransactions();
                consumer.subscribe(List.of(args[1]));
                var copier = new Copier(consumer, producer, args[2]);
                while (true) copier.copy(consumer.poll(Duration.ofMillis(200)));
            } catch (KafkaException error) {
                System.err.println("starts anew after " + error);
            }
        }
    }

    /** What can be aborted is, and comes again; anything else needs a new producer. */
    private void copy(ConsumerRecords<String, String> records) {
        if (records.isEmpty()) return;
        try {
            producer.beginTransaction();
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            for (var record : records) {
                var doubled = String.valueOf(2 * Long.parseLong(record.value()));
                producer.send(new ProducerRecord<>(to, record.partition(), record.key(), doubled));
                offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
            }
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            if (++transactions % ABORT_EACH == 0) abort(records);
            else commit();
        } catch (ProducerFencedException fatal) {
            throw fatal;
        } catch (KafkaException error) {
            System.err.println("aborts after " + error);
            abort(records);
        }
    }

    private void commit() {
        while (true) {
            try {
                producer.commitTransaction();
                return;
            } catch (TimeoutException late) {
                System.err.println("commits again after " + late);
            }
        }
    }

    private void abort(ConsumerRecords<String, String> records) {
        producer.abortTransaction();
        for (var partition : records.partitions()) consumer.seek(partition, records.records(partition).get(0).offset());
    }

    private static Properties consumerConfig(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("group.id", args[2]);
        config.put("session.timeout.ms", "10000");
        config.put("auto.offset.reset", "earliest");
        config.put("enable.auto.commit", "false");
        config.put("isolation.level", "read_committed");
        config.put("max.poll.records", "500");
        return config;
    }

    private static Properties producerConfig(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("transactional.id", args[3]);
        config.put("transaction.timeout.ms", "60000");
        return config;
    }
}
