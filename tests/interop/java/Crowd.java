import java.security.PrivilegedExceptionAction;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.security.UserGroupInformation;

/**
 * Many clients, each with its own connection, that all call at the same moment.
 * Arguments: the number of clients, the calls of each, the method (count or blockSize), a path.
 * The exit code is 0 only if every call has succeeded.
 */
public class Crowd {
  public static void main(String[] arguments) throws Exception {
    Configuration conf = new HdfsConfiguration();
    int clients = Integer.parseInt(arguments[0]);
    CyclicBarrier start = new CyclicBarrier(clients);
    List<FutureTask<Void>> tasks = new ArrayList<>();
    for (int number = 0; number < clients; number++) {
      PrivilegedExceptionAction<FileSystem> open = () -> FileSystem.get(conf);
      DistributedFileSystem fs =
          (DistributedFileSystem) UserGroupInformation.createRemoteUser("crowd").doAs(open);
      FutureTask<Void> task = new FutureTask<>(() -> call(fs, start, arguments));
      tasks.add(task);
      Thread thread = new Thread(task);
      thread.setDaemon(true);
      thread.start();
    }
    for (FutureTask<Void> task : tasks) {
      task.get();
    }
  }

  private static Void call(DistributedFileSystem fs, CyclicBarrier start, String[] arguments)
      throws Exception {
    start.await();
    for (int left = Integer.parseInt(arguments[1]); left > 0; left--) {
      if (arguments[2].equals("count")) {
        fs.getContentSummary(new Path(arguments[3]));
      } else {
        fs.getClient().getBlockSize(arguments[3]);
      }
    }
    return null;
  }
}
