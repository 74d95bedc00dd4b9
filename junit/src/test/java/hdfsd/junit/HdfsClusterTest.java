package hdfsd.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Arrays;
import java.util.Scanner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class HdfsClusterTest {
  /** The JVM that the test kills. A frozen daemon is the hardest one to end. */
  static final class Owner {
    public static void main(String[] options) throws IOException {
      HdfsCluster cluster = HdfsCluster.start("--journalnodes=1", "--datanodes=1");
      cluster.freeze("dn1");
      System.out.println(cluster.directory());
      System.in.read();
    }
  }

  @Test
  @Tag("soak")
  @Timeout(240)
  void aKilledJvmLeavesNothing() throws Exception {
    String java = System.getProperty("java.home") + "/bin/java";
    ProcessBuilder builder = new ProcessBuilder(java, Owner.class.getName());
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    Process owner = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    Path directory;
    try {
      directory = Paths.get(new Scanner(owner.getInputStream()).nextLine());
      assertTrue(countProcesses(directory) >= 8, "six daemons, the launcher and its guard run");
    } finally {
      owner.destroyForcibly();
    }
    assertEquals(128 + 9, owner.waitFor());
    while (countProcesses(directory) > 0 || Files.exists(directory)) {
      Thread.sleep(50);
    }
  }

  @Test
  void aRefusedOptionIsExplained() {
    Exception error = assertThrows(ClusterException.class, () -> HdfsCluster.start("-Dkey"));
    assertTrue(error.getMessage().contains("expected -D KEY=VALUE"), error.getMessage());
  }

  @Test
  void aMissingCommandIsExplained() {
    System.setProperty("hdfsd.command", "/missing/hdfsd");
    try {
      Exception error = assertThrows(ClusterException.class, HdfsCluster::start);
      assertTrue(error.getMessage().contains("put hdfsd on the PATH"), error.getMessage());
    } finally {
      System.clearProperty("hdfsd.command");
    }
  }

  /** Counts a cluster's processes, which are forks of the command that has started it. */
  static long countProcesses(Path directory) {
    return Arrays.stream(new File("/proc").list())
        .filter(pid -> commandLine(pid).contains("--dir=" + directory))
        .count();
  }

  private static String commandLine(String pid) {
    try {
      byte[] line = Files.readAllBytes(Paths.get("/proc", pid, "cmdline"));
      return new String(line, StandardCharsets.UTF_8);
    } catch (IOException ended) {
      return "";
    }
  }
}
