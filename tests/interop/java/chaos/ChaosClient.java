import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/** The clients of one machine. tests/chaos/java_clients.py describes commands and output. */
public class ChaosClient {
  private static final Configuration CONF = new HdfsConfiguration();
  private static final Gson JSON = new Gson();
  private static final List<Thread> WORKERS = new ArrayList<>();
  private static volatile boolean isOver;
  static volatile boolean mayWrite = true;
  /** The directory of the current round. */
  static volatile String round;

  interface Work {
    void run() throws Exception;
  }

  /** One line of the history. */
  static class Call {
    final String client = Thread.currentThread().getName();
    final String kind;
    final String key;
    String old;
    String value;
    String outcome = "unknown";
    String error;
    List<String> holders;
    long began;
    long ended;

    Call(String kind, String key) {
      this.kind = kind;
      this.key = key;
    }

    /** Makes the call, whose body returns false for a refusal. Returns whether it succeeded. */
    boolean make(Callable<Boolean> body) {
      began = System.nanoTime();
      try {
        outcome = body.call() ? "ok" : "refused";
      } catch (Exception e) {
        error = e.toString().split("\n")[0];
      }
      ended = System.nanoTime();
      return outcome.equals("ok");
    }

    void print() {
      System.out.println(JSON.toJson(this));
    }
  }

  /** Returns a client that shares no connection with others, because it has its own login. */
  static FileSystem connect(String uri) throws Exception {
    return FileSystem.newInstance(URI.create(uri), CONF, System.getenv("HADOOP_USER_NAME"));
  }

  static void repeat(String name, long pauseMs, Work work) {
    repeat(name, pauseMs, work, () -> {});
  }

  static void repeat(String name, long pauseMs, Work work, Work atEnd) {
    Thread worker = new Thread(() -> {
      try {
        while (!isOver) {
          if (round != null) {
            work.run();
          }
          Thread.sleep(pauseMs);
        }
        atEnd.run();
      } catch (Throwable e) {
        e.printStackTrace();
        Runtime.getRuntime().halt(1);
      }
    }, name);
    worker.setDaemon(true);
    worker.start();
    WORKERS.add(worker);
  }

  public static void main(String[] arguments) throws Exception {
    String machine = arguments[0];
    String service = FileSystem.getDefaultUri(CONF).getHost();
    FileSystem fs = connect("hdfs://" + service);
    Registers.start(machine, service);
    CheckedWriter.start(machine, service, new Disks(arguments[1]), Short.parseShort(arguments[2]));
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    while (!isOver) {
      String[] words = commands.readLine().split(" ");
      switch (words[0]) {
        case "prepare":
          Registers.prepare(fs, new Path(words[1]));
          break;
        case "enter":
          round = words[1];
          break;
        case "write":
          mayWrite = words[1].equals("on");
          break;
        case "end":
          isOver = true;
          break;
        default:
          throw new IllegalArgumentException(words[0]);
      }
      new Call("command", words[0]).print();
    }
    for (Thread worker : WORKERS) {
      worker.join();
    }
    Runtime.getRuntime().halt(0);
  }
}
