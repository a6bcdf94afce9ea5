import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/** Lets a program finish its work after Ctrl-C or SIGTERM. */
final class Shutdown {
  private static volatile boolean requested;

  static boolean isRequested() {
    return requested;
  }

  /** Runs the program, and exits with the code that it returns, or with 1 if it throws. */
  static void run(Callable<Integer> program) {
    var exitCode = new CompletableFuture<Integer>();
    // After a signal, the JVM exits as soon as its hooks return, so this hook waits for the program.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      requested = true;
      Runtime.getRuntime().halt(exitCode.join());
    }));
    try {
      exitCode.complete(program.call());
    } catch (Throwable error) {
      error.printStackTrace();
      exitCode.complete(1);
    }
    System.exit(exitCode.join());
  }
}
