import hdfsd.junit.HdfsCluster;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.qjournal.MiniQJMHACluster;
import org.apache.hadoop.hdfs.server.namenode.ha.HATestUtil;

/**
 * Starts two clusters in turn, and prints for each the seconds until it is up and until its first
 * file is closed. Each has two NameNodes, three JournalNodes and three DataNodes.
 */
public class FirstFile {
  public static void main(String[] arguments) {
    try {
      for (int cluster = 0; cluster < 2; cluster++) {
        if (arguments[0].equals("hdfsd")) {
          withHdfsd(System.nanoTime());
        } else {
          withHadoop(System.nanoTime());
        }
      }
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1); // The threads of a half-started cluster would keep the JVM alive.
    }
    System.exit(0);
  }

  private static void withHdfsd(long began) throws IOException {
    try (HdfsCluster cluster = HdfsCluster.start()) {
      printSecondsSince(began);
      write(cluster.fileSystem());
      printSecondsSince(began);
    }
  }

  private static void withHadoop(long began) throws Exception {
    Configuration conf = new Configuration();
    MiniQJMHACluster cluster = new MiniQJMHACluster.Builder(conf).build();
    MiniDFSCluster dfs = cluster.getDfsCluster();
    dfs.transitionToActive(0);
    // The builder restarts the NameNodes, so earlier DataNodes would have to register twice.
    dfs.startDataNodes(conf, 3, true, null, null);
    dfs.waitActive(0);
    printSecondsSince(began);
    try (FileSystem fs = HATestUtil.configureFailoverFs(dfs, conf)) {
      write(fs);
      printSecondsSince(began);
    }
    cluster.shutdown();
  }

  private static void write(FileSystem fs) throws IOException {
    try (FSDataOutputStream out = fs.create(new Path("/first"), (short) 3)) {
      out.writeUTF("hello");
    }
  }

  private static void printSecondsSince(long began) {
    System.out.println("seconds " + (System.nanoTime() - began) / 1e9);
  }
}
