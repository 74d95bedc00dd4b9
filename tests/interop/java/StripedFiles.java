import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.Arrays;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Writes and reads files that begin like the local file in its argument. The commands are
 * "write PATH LENGTH BLOCK_SIZE", "read PATH LENGTH" and "pread PATH START END". Each is answered
 * with "ok", with "wrong" for any byte that differs, or with "error" and the exception.
 */
public class StripedFiles {
  public static void main(String[] arguments) throws IOException {
    byte[] data = Files.readAllBytes(Paths.get(arguments[0]));
    FileSystem files = FileSystem.get(new HdfsConfiguration());
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      try {
        System.out.println(run(files, data, line.split(" ")) ? "ok" : "wrong");
      } catch (IOException error) {
        System.out.println("error " + error.toString().replaceAll("\\s+", " "));
      }
    }
  }

  static boolean run(FileSystem files, byte[] data, String[] words) throws IOException {
    Path path = new Path(words[1]);
    int first = Integer.parseInt(words[2]);
    if (words[0].equals("write")) {
      long blockSize = Long.parseLong(words[3]);
      try (FSDataOutputStream file = files.createFile(path).blockSize(blockSize).build()) {
        file.write(data, 0, first);
      }
      return true;
    }
    try (FSDataInputStream file = files.open(path)) {
      if (words[0].equals("pread")) {
        byte[] part = new byte[Integer.parseInt(words[3]) - first];
        file.readFully(first, part);
        return Arrays.equals(part, 0, part.length, data, first, first + part.length);
      }
      byte[] buffer = new byte[100_000];
      int position = 0;
      for (int count; (count = file.read(buffer)) >= 0; position += count) {
        if (!Arrays.equals(buffer, 0, count, data, position, position + count)) {
          return false;
        }
      }
      return position == first;
    }
  }
}
