import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileChecksum;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.protocol.ErasureCodingPolicy;
import org.apache.hadoop.hdfs.protocol.LocatedBlock;
import org.apache.hadoop.hdfs.protocol.LocatedStripedBlock;
import org.apache.hadoop.hdfs.util.StripedBlockUtil;
import org.apache.hadoop.io.erasurecode.ECSchema;
import org.apache.hadoop.util.StringUtils;

/**
 * Works with files that begin like the local file in its argument. Each line of the input has a
 * command, a path and the command's arguments. It is answered with a result or "ok", with "wrong"
 * for any byte that differs, or with "error" and the exception.
 */
public class StripedFiles {
  static byte[] data;
  static DistributedFileSystem files;
  static DistributedFileSystem composite;

  public static void main(String[] arguments) throws IOException {
    data = Files.readAllBytes(Paths.get(arguments[0]));
    Configuration conf = new HdfsConfiguration();
    files = (DistributedFileSystem) FileSystem.newInstance(conf);
    conf = new HdfsConfiguration();
    conf.set("dfs.checksum.combine.mode", "COMPOSITE_CRC");
    composite = (DistributedFileSystem) FileSystem.newInstance(conf);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      try {
        System.out.println(run(words[0], new Path(words[1]), words));
      } catch (IOException error) {
        System.out.println("error " + error.toString().replaceAll("\\s+", " "));
      }
    }
  }

  static Object run(String command, Path path, String[] words) throws IOException {
    switch (command) {
      case "policy": // CODEC DATA_UNITS PARITY_UNITS
        return setPolicy(path, new ECSchema(words[2], number(words[3]), number(words[4])));
      case "write": // LENGTH BLOCK_SIZE
      case "abandon":
        FSDataOutputStream file = files.createFile(path).blockSize(number(words[3])).build();
        file.write(data, 0, number(words[2]));
        if (command.equals("write")) {
          file.close();
        }
        return "ok";
      case "read": // LENGTH
        return read(path, number(words[2])) ? "ok" : "wrong";
      case "pread": // START END
        return readRange(path, number(words[2]), number(words[3])) ? "ok" : "wrong";
      case "groups":
        StringBuilder ids = new StringBuilder();
        for (LocatedBlock group : located(path)) {
          ids.append(group.getBlock().getBlockId()).append(' ');
        }
        return ids;
      case "lose": // INDEX...
        for (LocatedBlock group : located(path)) {
          lose((LocatedStripedBlock) group, files.getErasureCodingPolicy(path), words);
        }
        return "ok";
      case "checksums": // LENGTH
        return shown(files.getFileChecksum(path, number(words[2])))
            + " "
            + shown(composite.getFileChecksum(path, number(words[2])));
      case "recover":
        return composite.recoverLease(path); // The writer's own client could not do this.
      case "closed":
        return files.isFileClosed(path) ? files.getFileStatus(path).getLen() : "";
      default:
        throw new IllegalArgumentException("unknown command: " + command);
    }
  }

  static int number(String word) {
    return Integer.parseInt(word);
  }

  /** Creates a directory with a new policy that has cells of 4 KiB. */
  static String setPolicy(Path path, ECSchema schema) throws IOException {
    ErasureCodingPolicy policy = new ErasureCodingPolicy(schema, 4096);
    files.addErasureCodingPolicies(new ErasureCodingPolicy[] {policy});
    files.enableErasureCodingPolicy(policy.getName());
    files.mkdirs(path);
    files.setErasureCodingPolicy(path, policy.getName());
    return policy.getName();
  }

  static boolean read(Path path, int length) throws IOException {
    try (FSDataInputStream file = files.open(path)) {
      byte[] buffer = new byte[100_000];
      int position = 0;
      for (int count; (count = file.read(buffer)) >= 0; position += count) {
        if (!Arrays.equals(buffer, 0, count, data, position, position + count)) {
          return false;
        }
      }
      return position == length;
    }
  }

  static boolean readRange(Path path, int start, int end) throws IOException {
    try (FSDataInputStream file = files.open(path)) {
      byte[] part = new byte[end - start];
      file.readFully(start, part);
      return Arrays.equals(part, 0, part.length, data, start, end);
    }
  }

  static List<LocatedBlock> located(Path path) throws IOException {
    return files.getClient().getLocatedBlocks(path.toString(), 0).getLocatedBlocks();
  }

  /** Reports units as corrupt, so that the NameNode has them rebuilt on other DataNodes. */
  static void lose(LocatedStripedBlock group, ErasureCodingPolicy policy, String[] words)
      throws IOException {
    LocatedBlock[] units =
        StripedBlockUtil.parseStripedBlockGroup(
            group, policy.getCellSize(), policy.getNumDataUnits(), policy.getNumParityUnits());
    LocatedBlock[] lost = new LocatedBlock[words.length - 2];
    for (int at = 0; at < lost.length; at++) {
      lost[at] = units[number(words[at + 2])];
    }
    files.getClient().reportBadBlocks(lost);
  }

  static String shown(FileChecksum checksum) {
    return checksum.getAlgorithmName() + ":" + StringUtils.byteToHexString(checksum.getBytes());
  }
}
