import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.hdfs.protocol.Block;
import org.apache.hadoop.hdfs.protocol.ExtendedBlock;
import org.apache.hadoop.hdfs.server.datanode.DatanodeUtil;

/** Looks for replicas in the DataNodes' directories, without asking any daemon. */
class Disks {
  private final String[] volumes;

  /** Takes pairs of MACHINE=DIRECTORY, separated by commas. */
  Disks(String volumes) {
    this.volumes = volumes.split(",");
  }

  /** Returns the machines whose replica of the block begins with these bytes. */
  List<String> holders(ExtendedBlock block, byte[] bytes) throws IOException {
    List<String> machines = new ArrayList<>();
    for (String volume : volumes) {
      String[] pair = volume.split("=", 2);
      File pool = new File(pair[1], "current/" + block.getBlockPoolId() + "/current");
      File open = new File(pool, "rbw");
      File finalized = DatanodeUtil.idToBlockDir(new File(pool, "finalized"), block.getBlockId());
      // A DataNode moves the two files one after the other, and may do so during the search.
      boolean hasBytes = false;
      boolean isCurrent = false;
      for (File directory : List.of(open, finalized, open, finalized)) {
        hasBytes = hasBytes || beginsWith(new File(directory, block.getBlockName()), bytes);
        isCurrent = isCurrent || hasCurrentStamp(directory, block);
      }
      if (hasBytes && isCurrent) {
        machines.add(pair[0]);
      }
    }
    return machines;
  }

  /** A replica with an older generation stamp does not count, because no recovery would use it. */
  private static boolean hasCurrentStamp(File directory, ExtendedBlock block) {
    String prefix = block.getBlockName() + "_";
    String[] names = directory.list((parent, name) ->
        name.startsWith(prefix) && Block.getGenerationStamp(name) >= block.getGenerationStamp());
    return names != null && names.length > 0;
  }

  private static boolean beginsWith(File file, byte[] bytes) throws IOException {
    try {
      byte[] stored = Files.readAllBytes(file.toPath());
      return Arrays.equals(stored, 0, Math.min(stored.length, bytes.length), bytes, 0, bytes.length);
    } catch (NoSuchFileException e) {
      return false;
    }
  }
}
