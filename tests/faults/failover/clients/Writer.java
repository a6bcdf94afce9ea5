// Writes numbers at a rate with default settings, and notes which were acknowledged: bootstrap, topic, partitions, rate,
// file. Prints gaps between the acknowledgements of a partition, and now and then that there are some. Ends with its standard input.
import java.io.BufferedWriter;
import java.io.FileWriter;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Writer {
    private static final long GAP_MS_MIN = 50;
    private static final long SIGN_MS = 100;

    public static void main(String[] args) throws Exception {
        int partitions = Integer.parseInt(args[2]);
        long pauseNanos = 1_000_000_000L / Long.parseLong(args[3]);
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
        var acknowledged = new BufferedWriter(new FileWriter(args[4]));
        long[] lastMs = new long[partitions];
        long[] signedMs = new long[partitions];
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            long next = System.nanoTime();
            for (long number = 0; !isOver.get(); number++) {
                int partition = (int) (number % partitions);
                long own = number;
                producer.send(new ProducerRecord<>(args[1], partition, null, String.valueOf(number)), (metadata, error) -> {
                    if (error != null) {
                        System.out.println("failed " + own + " " + error);
                        return;
                    }
                    try {
                        acknowledged.write(own + "\n");
                    } catch (java.io.IOException problem) {
                        throw new IllegalStateException(problem);
                    }
                    long now = System.currentTimeMillis();
                    long gap = now - lastMs[partition];
                    if (lastMs[partition] > 0 && gap >= GAP_MS_MIN) System.out.println("gap " + now + " " + gap + " " + partition);
                    if (lastMs[partition] == 0) System.out.println("begun " + partition);
                    lastMs[partition] = now;
                    if (now - signedMs[partition] < SIGN_MS) return;
                    signedMs[partition] = now;
                    System.out.println("acknowledged " + now + " " + partition);
                });
                next += pauseNanos;
                long left = next - System.nanoTime();
                if (left > 0) Thread.sleep(left / 1_000_000, (int) (left % 1_000_000));
            }
        }
        acknowledged.close();
        System.out.println("done");
    }
}
