package hdfsd.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.security.PrivilegedAction;
import java.time.Duration;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.security.AccessControlException;
import org.apache.hadoop.security.UserGroupInformation;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** The later tests check the state that the extension leaves after the earlier ones. */
@WithHdfs(journalnodes = 1, datanodes = 1, settings = "dfs.blocksize=1m")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class WithHdfsTest {
  private static final Path FILE = new Path("/file");
  private static HdfsCluster secureCluster;

  @Test
  @Order(1)
  void aFaultReachesTheClient(HdfsCluster cluster, Configuration conf) throws IOException {
    FileSystem fs = FileSystem.get(conf);
    writeAndRead(fs, FILE);
    assertEquals(1 << 20, fs.getFileStatus(FILE).getBlockSize());
    cluster.failCalls("active", "mkdirs", 100, AccessControlException.class);
    assertThrows(AccessControlException.class, () -> fs.mkdirs(new Path("/refused")));
  }

  @Test
  @Order(2)
  @WithHdfs(journalnodes = 1, datanodes = 1, secure = true, options = "--protection=integrity")
  void aMethodGetsItsOwnSecureCluster(HdfsCluster cluster, FileSystem fs) throws IOException {
    secureCluster = cluster;
    assertEquals("hdfs://hdfsd", cluster.url());
    assertFalse(fs.exists(FILE));
    assertTrue(cluster.environment().containsKey("KRB5CCNAME"));
    FileSystem alice = clientOf(cluster, "alice");
    writeAndRead(alice, new Path("own"));
    assertEquals("alice", fs.getFileStatus(new Path("/user/alice/own")).getOwner());
    assertThrows(ClusterException.class, () -> cluster.user("carol"));
  }

  @Test
  @Tag("soak")
  @Tag("aes")
  @WithHdfs(journalnodes = 1, datanodes = 1, secure = true)
  void aLaterSecureClusterFailsOver(HdfsCluster cluster, FileSystem fs) throws IOException {
    assertThrows(ClusterException.class, () -> HdfsCluster.start("--secure"));
    assertNotEquals(cluster.active(), cluster.failover());
    writeAndRead(fs, FILE);
  }

  @Test
  @Tag("soak")
  void eachMethodCausesItsFault(HdfsCluster cluster) {
    cluster.dropReplies("active", "concat", 2);
    cluster.delay("dn1", Duration.ofMillis(10));
    cluster.partition("dn1");
    cluster.freeze("dn1");
    cluster.stop("standby");
    assertEquals("drop-replies delay partition freeze stop", kindsOfFaults(cluster));
    cluster.heal("dn1");
    assertEquals("drop-replies stop", kindsOfFaults(cluster));
  }

  @Nested
  class Afterwards {
    @Test
    void theClusterOfTheClassIsHealed(HdfsCluster cluster, FileSystem fs) throws IOException {
      assertTrue(fs.exists(FILE));
      assertTrue(fs.mkdirs(new Path("/allowed")));
      assertThrows(AccessControlException.class, () -> clientOf(cluster, "bob").append(FILE));
    }

    @Test
    void theClusterOfTheMethodIsGone() {
      assertEquals(0, HdfsClusterTest.countProcesses(secureCluster.directory()));
      assertFalse(Files.exists(secureCluster.directory()));
      assertFalse(UserGroupInformation.isSecurityEnabled());
    }
  }

  private static String kindsOfFaults(HdfsCluster cluster) {
    return cluster.run("faults").replaceAll(" .*", "").replace('\n', ' ');
  }

  private static FileSystem clientOf(HdfsCluster cluster, String user) {
    return cluster.user(user).doAs((PrivilegedAction<FileSystem>) cluster::fileSystem);
  }

  private static void writeAndRead(FileSystem fs, Path path) throws IOException {
    try (FSDataOutputStream out = fs.create(path)) {
      out.writeUTF("hello");
    }
    try (FSDataInputStream in = fs.open(path)) {
      assertEquals("hello", in.readUTF());
    }
  }
}
