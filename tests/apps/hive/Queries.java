import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.hive.conf.HiveConf;
import org.apache.hadoop.hive.ql.DriverFactory;
import org.apache.hadoop.hive.ql.IDriver;
import org.apache.hadoop.hive.ql.session.SessionState;

/** Runs each line of its input as a statement, prints its rows, and then "done". */
public class Queries {
  public static void main(String[] arguments) {
    try {
      HiveConf conf = new HiveConf(SessionState.class);
      SessionState.start(conf);
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        try (IDriver driver = DriverFactory.newDriver(conf)) {
          driver.run(line);
          for (List<Object> rows = new ArrayList<>(); driver.getResults(rows); rows.clear()) {
            rows.forEach(row -> System.out.println("row " + row));
          }
        }
        System.out.println("done " + line);
      }
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.exit(1); // Hive's threads would keep the process alive.
    }
    System.exit(0);
  }
}
