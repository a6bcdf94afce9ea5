// Reads numbers in a group with default settings: bootstrap, topic, partitions, protocol of the group. Prints gaps
// between the records of a partition, each number, and missing and repeated ones. Ends with its standard input.
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Reader {
    private static final long GAP_MS_MIN = 50;

    public static void main(String[] args) throws Exception {
        int partitions = Integer.parseInt(args[2]);
        var isOver = new AtomicBoolean();
        var watcher = new Thread(() -> {
            try {
                while (System.in.read() >= 0) {}
            } catch (java.io.IOException error) {
                // Over as well.
            }
            isOver.set(true);
        });
        watcher.setDaemon(true);
        watcher.start();
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("group.id", args[3] + "-" + ProcessHandle.current().pid());
        config.put("group.protocol", args[3]);
        config.put("auto.offset.reset", "earliest");
        long[] lastMs = new long[partitions];
        long[] last = new long[partitions];
        Arrays.fill(last, -1);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]), new ConsumerRebalanceListener() {
                public void onPartitionsRevoked(Collection<TopicPartition> gone) {
                    System.out.println("revoked " + gone.size());
                }

                public void onPartitionsAssigned(Collection<TopicPartition> given) {}
            });
            while (!isOver.get()) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    int partition = record.partition();
                    long number = Long.parseLong(record.value());
                    long now = System.currentTimeMillis();
                    long gap = now - lastMs[partition];
                    if (lastMs[partition] == 0) System.out.println("begun " + partition);
                    else if (gap >= GAP_MS_MIN) System.out.println("gap " + now + " " + gap + " " + partition);
                    if (number <= last[partition]) System.out.println("again " + number);
                    else if (last[partition] >= 0 && number > last[partition] + partitions) System.out.println("missing " + number);
                    lastMs[partition] = now;
                    last[partition] = Math.max(last[partition], number);
                    System.out.println("read " + number + " " + partition);
                }
            }
        }
    }
}
