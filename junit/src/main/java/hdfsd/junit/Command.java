package hdfsd.junit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** A running subcommand of {@code hdfsd cluster}. */
final class Command {
  private final List<String> line = new ArrayList<>();
  private final Process process;
  private final Future<String> output;
  private final Future<String> errors;

  Command(Path directory, List<String> words) {
    String program = System.getenv().getOrDefault("HDFSD", "hdfsd");
    line.addAll(Arrays.asList(System.getProperty("hdfsd.command", program), "cluster"));
    line.addAll(words);
    line.add("--dir=" + directory);
    try {
      process = new ProcessBuilder(line).start();
    } catch (IOException error) {
      throw new ClusterException(
          "can't run " + line.get(0) + ": put hdfsd on the PATH, or give its path in the variable"
              + " HDFSD or the system property hdfsd.command",
          error);
    }
    output = readInBackground(process.getInputStream());
    errors = readInBackground(process.getErrorStream());
  }

  /**
   * Waits for the command, prints its warnings and returns its output. An interrupt during the wait
   * ends the command, as a time-out of JUnit requires. An earlier interrupt only stays set.
   */
  String result() {
    boolean interrupted = Thread.interrupted();
    try {
      process.waitFor();
      return resultDespiteInterrupts();
    } catch (InterruptedException error) {
      interrupted = true;
      process.destroy();
      await(process::waitFor); // A fault must not begin after the test's faults were healed.
      throw new ClusterException(String.join(" ", line) + " was interrupted", error);
    } finally {
      restoreInterrupt(interrupted);
    }
  }

  /** Returns the result of a command that must finish, because it cleans up. */
  String resultDespiteInterrupts() {
    try {
      if (await(process::waitFor) != 0) {
        throw new ClusterException(String.join(" ", line) + " failed:\n" + await(errors::get));
      }
      String warnings = await(errors::get);
      if (!warnings.isEmpty()) {
        System.err.println(warnings);
      }
      return await(output::get);
    } finally {
      process.destroy();
    }
  }

  static void restoreInterrupt(boolean interrupted) {
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private interface Wait<T> {
    T get() throws InterruptedException, ExecutionException;
  }

  private <T> T await(Wait<T> wait) {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return wait.get();
        } catch (InterruptedException error) {
          interrupted = true;
        }
      }
    } catch (ExecutionException error) {
      throw new ClusterException("can't read the output of " + String.join(" ", line), error);
    } finally {
      restoreInterrupt(interrupted);
    }
  }

  private static Future<String> readInBackground(InputStream stream) {
    Scanner whole = new Scanner(stream, "UTF-8").useDelimiter("\\A");
    FutureTask<String> text = new FutureTask<>(() -> whole.hasNext() ? whole.next().trim() : "");
    Thread reader = new Thread(text, "hdfsd-output");
    reader.setDaemon(true);
    reader.start();
    return text;
  }
}
