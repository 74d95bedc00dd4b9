import java.io.File;
import java.io.IOException;
import java.util.Arrays;
import java.util.Random;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Works in rounds until it reads a byte from standard input, and prints the number of each. In each
 * directory among its arguments, a round writes a file, reads it and an earlier one, and flushes a
 * record to two logs that stay open, one of which has a single replica. No call is repeated: any
 * exception or wrong byte ends the program with status 1. At the end it reads everything.
 *
 * <p>The bytes of round N are those of the local file "source" from offset N on, so that a test can
 * compare them too. If the local file "pause" appears, the program renames it to "paused", and
 * waits with open logs until that file is deleted.
 */
public class MovingClient {
  private static final int FILE_BYTES = 3000;
  private static final int RECORD_BYTES = 100;
  private static final int PAUSE_MS = 1000;
  private static final File PAUSED = new File("paused");
  private static byte[] source;

  private final Path directory;
  private final FileSystem fs;
  private final FSDataOutputStream[] logs = new FSDataOutputStream[2];

  public static void main(String[] directories) throws Exception {
    source = java.nio.file.Files.readAllBytes(new File("source").toPath());
    MovingClient[] clients = new MovingClient[directories.length];
    for (int at = 0; at < clients.length; at++) {
      clients[at] = new MovingClient(new Path(directories[at]));
    }
    int rounds = 0;
    for (; System.in.available() == 0; rounds++) {
      if (new File("pause").renameTo(PAUSED)) {
        while (PAUSED.exists()) {
          Thread.sleep(PAUSE_MS);
        }
        for (MovingClient client : clients) {
          client.dropDeadConnection();
        }
      }
      for (MovingClient client : clients) {
        client.work(rounds);
      }
      System.out.println(rounds);
      Thread.sleep(PAUSE_MS);
    }
    for (MovingClient client : clients) {
      client.finish(rounds);
    }
    System.out.println("all " + rounds);
  }

  private MovingClient(Path directory) throws Exception {
    this.directory = directory;
    fs = directory.getFileSystem(new HdfsConfiguration());
    logs[0] = fs.create(path("log0"), (short) 1);
    logs[1] = fs.create(path("log1"));
  }

  /** Hadoop's client notices only at its next call that a stopped NameNode closed the connection. */
  private void dropDeadConnection() {
    try {
      fs.exists(directory);
    } catch (IOException lost) {
      System.err.println("the connection from before the pause is gone: " + lost);
    }
  }

  private void work(int round) throws Exception {
    try (FSDataOutputStream out = fs.create(path(round), false)) {
      out.write(source, round, FILE_BYTES);
    }
    compare(round, round, FILE_BYTES);
    int earlier = new Random(round).nextInt(round + 1);
    compare(earlier, earlier, FILE_BYTES);
    for (FSDataOutputStream log : logs) {
      log.write(source, round * RECORD_BYTES, RECORD_BYTES);
      log.hflush();
    }
  }

  private void finish(int rounds) throws Exception {
    for (int at = 0; at < logs.length; at++) {
      logs[at].close();
      compare("log" + at, 0, rounds * RECORD_BYTES);
    }
    for (int round = 0; round < rounds; round++) {
      compare(round, round, FILE_BYTES);
    }
  }

  private void compare(Object name, int offset, int length) throws Exception {
    byte[] found = new byte[length];
    try (FSDataInputStream in = fs.open(path(name))) {
      in.readFully(found);
      byte[] wanted = Arrays.copyOfRange(source, offset, offset + length);
      if (in.read() >= 0 || !Arrays.equals(found, wanted)) {
        throw new IllegalStateException(path(name) + " differs");
      }
    }
  }

  private Path path(Object name) {
    return new Path(directory, name.toString());
  }
}
