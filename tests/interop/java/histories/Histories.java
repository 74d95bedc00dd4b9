package org.apache.hadoop.hdfs.server.namenode;

import com.google.gson.Gson;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.lang.reflect.*;
import java.util.*;
import javax.management.*;
import org.apache.hadoop.HadoopIllegalArgumentException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.crypto.key.*;
import org.apache.hadoop.hdfs.*;
import org.apache.hadoop.hdfs.server.blockmanagement.*;
import org.apache.hadoop.hdfs.server.common.HdfsServerConstants.NamenodeRole;
import org.apache.hadoop.hdfs.server.namenode.ha.HAContext;
import org.apache.hadoop.metrics2.impl.MetricsSystemImpl;
import org.apache.hadoop.metrics2.lib.DefaultMetricsSystem;
import org.apache.hadoop.util.ExitUtil;
import org.apache.hadoop.util.ShutdownHookManager;

/**
 * Runs Hadoop's namesystem on one name directory after another, without servers and background
 * threads. Each line of input is a command, and each line of output is its result in JSON.
 * The class is in Hadoop's package because the methods behind the RPCs are not public.
 */
public class Histories {
  private static final String KEY_STORE = "hadoop.security.key.provider.path";

  private final Configuration conf = new Configuration(false);
  private final String keyStore;
  private FSNamesystem system;
  private HistorySteps steps;

  /** Reads the configuration once. Each namesystem would parse its files several times. */
  private Histories() throws ReflectiveOperationException {
    new HdfsConfiguration().forEach(entry -> conf.set(entry.getKey(), entry.getValue()));
    keyStore = conf.get(KEY_STORE);
    Field files = Configuration.class.getDeclaredField("defaultResources");
    files.setAccessible(true);
    ((List<?>) files.get(null)).clear();
  }

  public static void main(String[] arguments) throws Exception {
    PrintStream out = System.out;
    System.setOut(System.err);
    System.setProperty("jdk.jceks.iterationCount", "10000"); // Each new file decrypts the key.
    org.apache.hadoop.fs.FileSystem.enableSymlinks();
    ExitUtil.disableSystemExit();
    DefaultMetricsSystem.setMiniClusterMode(true);
    EditLogFileOutputStream.setShouldSkipFsyncForTesting(true);
    Histories histories = new Histories();
    NameNode.initMetrics(histories.conf, NamenodeRole.NAMENODE);
    Gson gson = new Gson();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      Object reply;
      try {
        reply = Map.of("result", histories.run(line.split(" ")));
      } catch (Exception | AssertionError | StackOverflowError error) {
        boolean refused = error instanceof IOException
            || error instanceof HadoopIllegalArgumentException
            || error instanceof UnsupportedOperationException;
        reply = Map.of("error", describe(error), "crashed", !refused);
      }
      out.write((gson.toJson(reply) + "\n").getBytes("UTF-8"));
      out.flush();
    }
    Runtime.getRuntime().halt(0);
  }

  static String describe(Throwable error) {
    while (error.getCause() != null) error = error.getCause();
    String place = Arrays.stream(error.getStackTrace())
        .filter(frame -> frame.getClassName().contains(".hdfs."))
        .map(frame -> frame.getFileName().replace("java", frame.getMethodName()))
        .findFirst().orElse("");
    return error.getClass().getSimpleName() + " in " + place + ": " + error.getMessage();
  }

  private Object run(String[] words) throws Exception {
    switch (words[0]) {
      case "format": format(words[1]); break;
      case "load": load(words[1], words[2], ""); break;
      case "serve":
        load(words[1], words[2], keyStore);
        steps = new HistorySteps(system);
        break;
      case "save": system.getFSImage().saveNamespace(system); break;
      case "unload": unload(); break;
      case "blocks": return blockIds();
      case "dump": return new HistoryDump(system).everything();
      case "dumpSnapshot": return new HistoryDump(system).snapshot(words[1]);
      case "outline": return new HistoryDump.Outline().add(system.dir.getINode(words[1]), words[1]);
      default:
        try {
          return steps.run(words);
        } finally {
          removeDeletedBlocks();
        }
    }
    return true;
  }

  private void format(String directory) throws Exception {
    KeyProvider keys = DFSUtil.createKeyProviderCryptoExtension(conf);
    keys.createKey("key", new KeyProvider.Options(conf));
    keys.flush();
    conf.set("dfs.namenode.name.dir", "file://" + directory);
    NameNode.format(conf);
  }

  private void load(String directory, String capturesOpenFiles, String keys) throws Exception {
    conf.set(KEY_STORE, keys);
    conf.set("dfs.namenode.name.dir", "file://" + directory);
    conf.set("dfs.namenode.snapshot.capture.openfiles", capturesOpenFiles);
    system = FSNamesystem.loadFromDisk(conf);
    Field context = FSNamesystem.class.getDeclaredField("haContext");
    context.setAccessible(true);
    context.set(system, Proxy.newProxyInstance(
        getClass().getClassLoader(), new Class<?>[] {HAContext.class},
        (proxy, method, all) -> method.getName().equals("getState") ? NameNode.ACTIVE_STATE : null));
    // A NameNode makes these two walks before it serves, and does not start if they fail.
    system.writeLock();
    try {
      system.getCompleteBlocksTotal();
      system.dir.updateCountForQuota();
    } finally {
      system.writeUnlock();
    }
    removeDeletedBlocks();
  }

  private List<Long> blockIds() throws ReflectiveOperationException {
    Field field = BlockManager.class.getDeclaredField("blocksMap");
    Method all = field.getType().getDeclaredMethod("getBlocks");
    AccessibleObject.setAccessible(new AccessibleObject[] {field, all}, true);
    List<Long> ids = new ArrayList<>();
    for (Object block : (Iterable<?>) all.invoke(field.get(system.getBlockManager()))) {
      ids.add(((BlockInfo) block).getBlockId());
    }
    return ids;
  }

  private void unload() throws JMException, ReflectiveOperationException {
    FSNamesystem closing = system;
    system = null;
    steps = null;
    if (closing != null) closing.close();
    // These registries would keep every namesystem in memory.
    MBeanServer beans = ManagementFactory.getPlatformMBeanServer();
    for (ObjectName name : beans.queryNames(new ObjectName("Hadoop:*"), null)) {
      beans.unregisterMBean(name);
    }
    DefaultMetricsSystem.setInstance(new MetricsSystemImpl());
    ShutdownHookManager.get().clearShutdownHooks();
    // A thread reuses its ops, so the ACL of a replayed edit would get into the next log.
    Field ops = FSEditLogOp.OpInstanceCache.class.getDeclaredField("CACHE");
    ops.setAccessible(true);
    ((ThreadLocal<?>) ops.get(null)).remove();
  }

  /** Does the work of a background thread at once, so that a history can be repeated. */
  private void removeDeletedBlocks() {
    BlockManager blocks = system.getBlockManager();
    system.writeLock();
    try {
      for (List<BlockInfo> some; (some = blocks.getMarkedDeleteQueue().poll()) != null; ) {
        some.forEach(blocks::removeBlock);
      }
    } finally {
      system.writeUnlock();
    }
  }
}
