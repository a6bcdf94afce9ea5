// Runs Apache Kafka's command-line tools in one JVM, because a JVM per tool takes seconds to start.
// A request is one line of tab-separated words: a main class and its arguments.
// A response is one line: the exit code, a space, and the output in Base64.
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.utils.internals.Exit;

public class KafkaHost {
  static class Exited extends Error {}

  static final ByteArrayOutputStream output = new ByteArrayOutputStream();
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
        Object arguments = Arrays.copyOfRange(words, 1, words.length);
        Class.forName(words[0]).getMethod("main", String[].class).invoke(null, arguments);
        recordExit(0);
      } catch (InvocationTargetException error) {
        error.getCause().printStackTrace();
        recordExit(1);
      } catch (ReflectiveOperationException error) {
        // The tool does not exist. Threads of earlier tools could keep the JVM alive, and the caller would wait forever.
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
}
