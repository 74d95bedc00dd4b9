import java.io.File;
import java.util.Arrays;
import java.util.Random;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Works in rounds until it reads a byte from standard input, and prints the number of each. A round
 * writes a file in /replicated and one in /striped, reads them and two earlier ones, and flushes a
 * record to a file that stays open all the time. No call is repeated: any exception or wrong byte
 * ends the program with status 1. At the end it reads every file. While the local file
 * no-striping exists, the files of both directories are written with replicas.
 */
public class MigrationClient {
  private static final String[] DIRECTORIES = {"/replicated/", "/striped/"};
  private static final Path LOG = new Path("/open-all-the-time");
  private static final int RECORD_BYTES = 100;
  private static final int PAUSE_MS = 500;

  public static void main(String[] unused) throws Exception {
    FileSystem fs = FileSystem.get(new HdfsConfiguration());
    Random random = new Random(1);
    int rounds = 0;
    try (FSDataOutputStream log = fs.create(LOG, false)) {
      for (; System.in.available() == 0; rounds++) {
        for (String directory : DIRECTORIES) {
          write(fs, directory, rounds);
          read(fs, directory, rounds);
          read(fs, directory, random.nextInt(rounds + 1));
        }
        log.write(content(rounds), 0, RECORD_BYTES);
        log.hflush();
        System.out.println(rounds);
        Thread.sleep(PAUSE_MS);
      }
    }
    try (FSDataInputStream log = fs.open(LOG)) {
      for (int round = 0; round < rounds; round++) {
        byte[] record = Arrays.copyOf(content(round), RECORD_BYTES);
        must(Arrays.equals(log.readNBytes(RECORD_BYTES), record), "record " + round);
        for (String directory : DIRECTORIES) {
          read(fs, directory, round);
        }
      }
      must(log.read() < 0, LOG + " is longer");
    }
    System.out.println("all " + rounds);
  }

  private static void write(FileSystem fs, String directory, int round) throws Exception {
    Path temporary = new Path(directory + round + ".tmp");
    var builder = ((DistributedFileSystem) fs).createFile(temporary).overwrite(false);
    if (new File("no-striping").exists()) {
      builder.replicate();
    }
    try (FSDataOutputStream out = builder.build()) {
      out.write(content(round));
    }
    must(fs.rename(temporary, new Path(directory + round)), "rename " + temporary);
  }

  private static void read(FileSystem fs, String directory, int round) throws Exception {
    try (FSDataInputStream in = fs.open(new Path(directory + round))) {
      must(Arrays.equals(in.readAllBytes(), content(round)), directory + round + " differs");
    }
  }

  /** Returns more than one stripe of XOR-2-1-4k, so that every unit has data. */
  private static byte[] content(int round) {
    Random random = new Random(round);
    byte[] bytes = new byte[8192 + random.nextInt(20_000)];
    random.nextBytes(bytes);
    return bytes;
  }

  private static void must(boolean holds, String what) {
    if (!holds) {
      throw new IllegalStateException(what);
    }
  }
}
