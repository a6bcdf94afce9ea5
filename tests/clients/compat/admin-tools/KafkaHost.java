// Runs Apache Kafka's brokers and command-line tools in one JVM, because a JVM per tool takes seconds to start.
// A request is one line of tab-separated words: `start FILE...`, `stop INDEX`, or a main class and its arguments.
// A response is one line: the exit code, a space, and the output in Base64.
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.Exit;

public class KafkaHost {
  static class Exited extends Error {}

  static final ByteArrayOutputStream output = new ByteArrayOutputStream();
  static final List<KafkaRaftServer> brokers = new ArrayList<>();
  /** The first exit code of the running tool, which may catch Exited and exit again. */
  static volatile Integer exitCode;
  static volatile int outputBytesAtExit;

  public static void main(String[] args) throws Exception {
    PrintStream responses = System.out;
    // Scala keeps the first stream that it sees, so this one is never replaced.
    PrintStream captured = new PrintStream(output, true, StandardCharsets.UTF_8);
    System.setOut(captured);
    System.setErr(captured);
    Exit.setExitProcedure((code, message) -> {
      recordExit(code);
      throw new Exited();
    });
    BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = requests.readLine()) != null; ) {
      output.reset();
      exitCode = null;
      String[] words = line.split("\t");
      try {
        run(words[0], Arrays.copyOfRange(words, 1, words.length));
        recordExit(0);
      } catch (InvocationTargetException | ExecutionException error) {
        error.getCause().printStackTrace();
        recordExit(1);
      } catch (ReflectiveOperationException error) {
        // The tool does not exist. The brokers' threads would keep the JVM alive, and the caller would wait forever.
        error.printStackTrace(new PrintStream(new FileOutputStream(FileDescriptor.err)));
        Runtime.getRuntime().halt(1);
      }
      byte[] printed = Arrays.copyOf(output.toByteArray(), outputBytesAtExit);
      responses.println(exitCode + " " + Base64.getEncoder().encodeToString(printed));
    }
    Runtime.getRuntime().halt(0);
  }

  static void recordExit(int code) {
    if (exitCode != null) return;
    exitCode = code;
    outputBytesAtExit = output.size();
  }

  static void run(String command, String[] args) throws Exception {
    switch (command) {
      case "start" -> start(args);
      case "stop" -> brokers.get(Integer.parseInt(args[0])).shutdown();
      default -> Class.forName(command).getMethod("main", String[].class).invoke(null, (Object) args);
    }
  }

  /** Concurrently, because each broker's startup waits for the quorum. */
  static void start(String[] files) throws Exception {
    for (String file : files) brokers.add(new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(file)), Time.SYSTEM));
    ExecutorService threads = Executors.newCachedThreadPool();
    for (Future<?> started : brokers.stream().map(broker -> threads.submit(broker::startup)).toList()) started.get();
  }
}
