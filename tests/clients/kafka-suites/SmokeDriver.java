// The `run` command of Kafka's StreamsSmokeTest, with a variable size. Arguments: bootstrap, seconds of input.
import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

public class SmokeDriver {
    private static final int KEYS = 10;
    private static final int RECORDS_PER_KEY_AND_SECOND = 5;

    public static void main(String[] args) {
        int seconds = Integer.parseInt(args[1]);
        int recordsPerKey = RECORDS_PER_KEY_AND_SECOND * seconds;
        var inputs = SmokeTestDriver.generate(args[0], KEYS, recordsPerKey, Duration.ofSeconds(seconds));
        System.out.println("INPUT-COMPLETE");
        // Kafka's check for open transactions reads the high watermark before the last stable offset, and gives up if
        // the application commits in between. Only that result is retried.
        String result;
        do {
            result = SmokeTestDriver.verify(args[0], inputs, recordsPerKey, true).result();
        } while (result.contains("is larger than topic endOffset"));
    }
}
