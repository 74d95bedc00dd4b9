package hdfsd.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** A file is written during a fault, and then copied to other clusters. */
@WithHdfs(journalnodes = 1)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("soak")
class TwoClustersTest {
  private static final Path FILE = new Path("hdfs://hdfsd/file");
  private static HdfsCluster source;

  @BeforeAll
  static void keep(HdfsCluster cluster) {
    source = cluster;
  }

  @Test
  @Order(1)
  void aWriterOutlivesTwoOfThreeDataNodes(FileSystem fs) throws IOException {
    try (FSDataOutputStream out = fs.create(FILE)) {
      for (String datanode : new String[] {"dn1", "dn2"}) {
        out.write(1);
        out.hflush();
        source.kill(datanode);
      }
      out.write(1);
    }
    assertEquals(3, fs.getFileStatus(FILE).getLen());
    Thread.currentThread().interrupt(); // The next test checks that the faults are still healed.
  }

  @Test
  @Order(2)
  void theInterruptFlagStopsNothingAndStaysSet() throws IOException {
    Thread.currentThread().interrupt();
    assertFalse(source.run("faults").contains("dn"));
    HdfsCluster target = HdfsCluster.start("--journalnodes=1", "--datanodes=1");
    try {
      assertTrue(Thread.interrupted());
      copyTo(target, source.configuration());
      target.fileSystem().create(new Path("/open")).write(1);
      Thread.currentThread().interrupt();
    } finally {
      target.close();
    }
    assertTrue(Thread.interrupted());
    assertEquals(0, HdfsClusterTest.countProcesses(target.directory()));
    assertFalse(Files.exists(target.directory()));
  }

  @Test
  @WithHdfs(journalnodes = 1, datanodes = 1)
  void aCopyLandsInTheClusterOfTheMethod(HdfsCluster target, Configuration conf)
      throws IOException {
    copyTo(target, conf);
  }

  private static void copyTo(HdfsCluster target, Configuration conf) throws IOException {
    assertEquals("hdfs://hdfsd-2", target.url());
    Path copy = new Path(target.url() + "/copy");
    FileUtil.copy(FILE.getFileSystem(conf), FILE, copy.getFileSystem(conf), copy, false, conf);
    assertEquals(3, target.fileSystem().getFileStatus(new Path("/copy")).getLen());
    assertFalse(source.fileSystem().exists(new Path("/copy")));
  }
}
