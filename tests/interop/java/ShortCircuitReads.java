import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.zip.CRC32;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.ReadOption;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.client.HdfsDataInputStream;
import org.apache.hadoop.hdfs.protocol.DatanodeInfo;
import org.apache.hadoop.hdfs.shortcircuit.ShortCircuitReplica;

/** Reads files with Hadoop's client, and shows how. It answers each line of its input with one. */
public class ShortCircuitReads {
  public static void main(String[] arguments) throws Exception {
    PrintStream answers = System.out;
    System.setOut(System.err);
    HdfsConfiguration conf = new HdfsConfiguration();
    for (int i = 0; i < arguments.length; i += 2) {
      conf.set(arguments[i], arguments[i + 1]);
    }
    DistributedFileSystem files = (DistributedFileSystem) FileSystem.get(conf);
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      try {
        answers.println(run(files, line.split(" ")));
      } catch (Exception error) {
        answers.println(error.toString().lines().findFirst().orElseThrow());
      }
    }
    Runtime.getRuntime().halt(0);
  }

  private static Object run(DistributedFileSystem files, String[] words) throws Exception {
    if (words[0].equals("slots")) {
      return slots(files);
    }
    try (HdfsDataInputStream in = (HdfsDataInputStream) files.open(new Path(words[1]))) {
      if (words[0].equals("map")) {
        // Without SKIP_CHECKSUMS, the client maps only a replica that it can anchor.
        ByteBuffer mapped = in.read(null, 4096, EnumSet.noneOf(ReadOption.class));
        in.releaseBuffer(mapped);
        return in.getReadStatistics().getTotalZeroCopyBytesRead();
      }
      if (words[0].equals("socket")) {
        in.readAllBytes();
        DatanodeInfo datanode = in.getCurrentDatanode();
        in.close();
        // The client keeps the connection of a finished read; `true` asks for a domain socket.
        return files.getClient().getClientContext().getPeerCache().get(datanode, true) != null;
      }
      CRC32 crc = new CRC32();
      crc.update(in.readAllBytes());
      return crc.getValue() + " " + in.getReadStatistics().getTotalShortCircuitBytesRead();
    }
  }

  /** Returns the numbers of valid and of invalid slots among the replicas that the client keeps. */
  private static String slots(DistributedFileSystem files) {
    int[] counts = new int[2];
    files.getClient().getClientContext().getShortCircuitCache(0).accept(
        (mapped, replicas, failed, evictable, evictableMapped) -> {
          for (ShortCircuitReplica replica : replicas.values()) {
            counts[replica.getSlot().isValid() ? 0 : 1]++;
          }
        });
    return counts[0] + " " + counts[1];
  }
}
