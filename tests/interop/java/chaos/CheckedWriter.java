import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Random;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DFSOutputStream;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.client.HdfsDataOutputStream.SyncFlag;
import org.apache.hadoop.hdfs.protocol.ExtendedBlock;

/**
 * A worker that writes a file in each round, and another after an error. After each acknowledgement,
 * and before it writes more, it records which machines hold the bytes of the last block.
 */
class CheckedWriter {
  private static final int RECORD_BYTES = 300;

  private final DistributedFileSystem fs;
  private final Disks disks;
  private final short replication;
  /** The calls that follow the records in turn. A closed file is opened again with append. */
  private final String[] kinds;
  private final Map<String, Integer> acknowledged = new LinkedHashMap<>();
  private int count;
  private String path;
  private DFSOutputStream out;
  private long blockId;
  private int blockStart;

  private CheckedWriter(String service, Disks disks, short replication, String kinds)
      throws Exception {
    this.fs = (DistributedFileSystem) ChaosClient.connect("hdfs://" + service);
    this.disks = disks;
    this.replication = replication;
    this.kinds = kinds.split(" ");
  }

  static void start(String machine, String service, Disks disks, short replication)
      throws Exception {
    Map<String, String> plans = new LinkedHashMap<>();
    // A server's pipelines begin on its own machine. Those of the clients' machine begin anywhere.
    for (int number = machine.equals("client") ? 4 : 1; number > 0; number--) {
      plans.put("log" + number, "hflush hflush hsync");
    }
    plans.put("blocks", "hflush hflush hflush hflush end-block");
    plans.put("appends", "hflush hsync close");
    for (Map.Entry<String, String> plan : plans.entrySet()) {
      CheckedWriter writer = new CheckedWriter(service, disks, replication, plan.getValue());
      ChaosClient.repeat(machine + "-" + plan.getKey(), 400, writer::work, writer::readBack);
    }
  }

  private void work() throws Exception {
    if (!ChaosClient.mayWrite) {
      return;
    }
    if (path == null || !path.startsWith(ChaosClient.round + "/")) {
      close();
      path = ChaosClient.round + "/" + Thread.currentThread().getName() + "-" + count;
    }
    write(kinds[count++ % kinds.length]);
  }

  private void close() throws Exception {
    if (out != null) {
      write("close");
    }
  }

  private void write(String kind) throws Exception {
    int start = acknowledged.getOrDefault(path, 0);
    byte[] bytes = content(path, start + RECORD_BYTES);
    ChaosClient.Call call = new ChaosClient.Call(kind, path);
    boolean isAcknowledged = call.make(() -> {
      if (out == null) {
        Path file = new Path(path);
        out = (DFSOutputStream)
            (start == 0 ? fs.create(file, replication) : fs.append(file)).getWrappedStream();
      }
      out.write(bytes, start, RECORD_BYTES);
      if (kind.equals("close")) {
        out.close();
      } else if (kind.equals("hflush")) {
        out.hflush();
      } else if (kind.equals("hsync")) {
        out.hsync();
      } else {
        out.hsync(EnumSet.of(SyncFlag.END_BLOCK));
      }
      return true;
    });
    if (isAcknowledged) {
      Method getBlock = DFSOutputStream.class.getDeclaredMethod("getBlock");
      getBlock.setAccessible(true);
      ExtendedBlock block = (ExtendedBlock) getBlock.invoke(out);
      if (block.getBlockId() != blockId) {
        blockId = block.getBlockId();
        blockStart = start;
      }
      call.holders = disks.holders(block, Arrays.copyOfRange(bytes, blockStart, bytes.length));
      call.value = block.getLocalBlock().toString();
      acknowledged.put(path, bytes.length);
    } else {
      path = null;
    }
    if (!isAcknowledged || kind.equals("close")) {
      out = null;
    }
    call.print();
  }

  /** Reads all acknowledged bytes, after a recovery of the files whose writes have failed. */
  private void readBack() throws Exception {
    close();
    for (String name : acknowledged.keySet()) {
      fs.recoverLease(new Path(name));
    }
    for (Map.Entry<String, Integer> file : acknowledged.entrySet()) {
      ChaosClient.Call call = new ChaosClient.Call("read-back", file.getKey());
      call.make(() -> {
        while (!fs.isFileClosed(new Path(call.key))) {
          Thread.sleep(200);
        }
        try (FSDataInputStream in = fs.open(new Path(call.key))) {
          return Arrays.equals(in.readNBytes(file.getValue()), content(call.key, file.getValue()));
        }
      });
      call.print();
    }
  }

  private static byte[] content(String path, int length) {
    byte[] bytes = new byte[length];
    new Random(path.hashCode()).nextBytes(bytes);
    return bytes;
  }
}
