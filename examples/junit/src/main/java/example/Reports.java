package example;

import java.io.IOException;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/** The code under test. */
public final class Reports {
  private Reports() {}

  /** Writes a report under a temporary name first, so that readers never see a part of it. */
  public static void publish(FileSystem fs, Path path, String text) throws IOException {
    Path draft = path.suffix(".tmp");
    try (FSDataOutputStream out = fs.create(draft)) {
      out.writeUTF(text);
    }
    if (!fs.rename(draft, path)) {
      throw new IOException("can't rename " + draft + " to " + path);
    }
  }
}
