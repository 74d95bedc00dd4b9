package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import hdfsd.junit.HdfsCluster;
import hdfsd.junit.WithHdfs;
import java.io.IOException;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.junit.jupiter.api.Test;

@WithHdfs
class ReportsTest {
  @Test
  void reportsSurviveAFailover(HdfsCluster cluster, FileSystem fs) throws IOException {
    Reports.publish(fs, new Path("/before"), "before");
    String old = cluster.active();
    cluster.kill(old);
    Reports.publish(fs, new Path("/after"), "after");

    assertNotEquals(old, cluster.active());
    for (String name : new String[] {"before", "after"}) {
      try (FSDataInputStream in = fs.open(new Path("/" + name))) {
        assertEquals(name, in.readUTF());
      }
    }
  }
}
