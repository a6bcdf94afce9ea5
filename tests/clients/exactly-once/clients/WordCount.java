// Counts words with Kafka Streams and a state store: bootstrap, from, to, directory for its state, and optionally
// a file with more client properties. Never ends.
import java.io.FileReader;
import java.io.IOException;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;

public class WordCount {
    public static void main(String[] args) throws InterruptedException, IOException {
        var builder = new StreamsBuilder();
        builder.<String, String>stream(args[1])
                .flatMapValues(line -> List.of(line.split(" ")))
                .groupBy((key, word) -> word)
                .count(Materialized.as("counts"))
                .toStream()
                .mapValues(String::valueOf)
                .to(args[2]);
        var streams = new KafkaStreams(builder.build(), config(args));
        streams.setUncaughtExceptionHandler(error -> {
            System.err.println("a new thread after " + error);
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
        Thread.currentThread().join();
    }

    private static Properties config(String[] args) throws IOException {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("application.id", args[2]);
        config.put("state.dir", args[3]);
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("default.key.serde", Serdes.String().getClass());
        config.put("default.value.serde", Serdes.String().getClass());
        // Each change of a count is a record.
        config.put("statestore.cache.max.bytes", "0");
        config.put("consumer.session.timeout.ms", "10000");
        config.put("consumer.auto.offset.reset", "earliest");
        config.put("transaction.timeout.ms", "60000");
        if (args.length > 4) config.load(new FileReader(args[4]));
        return config;
    }
}
