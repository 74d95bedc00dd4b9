import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivilegedExceptionAction;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.crypto.key.KeyShell;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FsShell;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.tools.CacheAdmin;
import org.apache.hadoop.hdfs.tools.CryptoAdmin;
import org.apache.hadoop.hdfs.tools.DFSAdmin;
import org.apache.hadoop.hdfs.tools.DFSHAAdmin;
import org.apache.hadoop.hdfs.tools.DFSck;
import org.apache.hadoop.hdfs.tools.DelegationTokenFetcher;
import org.apache.hadoop.hdfs.tools.ECAdmin;
import org.apache.hadoop.hdfs.tools.GetGroups;
import org.apache.hadoop.hdfs.tools.offlineEditsViewer.OfflineEditsViewer;
import org.apache.hadoop.hdfs.tools.offlineImageViewer.OfflineImageViewerPB;
import org.apache.hadoop.hdfs.tools.snapshot.LsSnapshot;
import org.apache.hadoop.hdfs.tools.snapshot.LsSnapshottableDir;
import org.apache.hadoop.hdfs.tools.snapshot.SnapshotDiff;
import org.apache.hadoop.ipc.ProtobufRpcEngine2;
import org.apache.hadoop.security.Credentials;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.ExitUtil;
import org.apache.hadoop.util.Tool;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs many commands of Hadoop's shells in one JVM.
 * A line of standard input is: user, tool (dfs, dfsadmin, haadmin, ...), arguments; fields end with a tab,
 * and a backslash, tab or line break in an argument is escaped as in Java source.
 * The user "joe by etl" is etl, impersonating joe.
 * With Kerberos, a user is the path of a ticket cache or of a token file (*.token); any other name
 * means the login of this process.
 * Standard input of a command is the file that the program's argument names.
 * The reply to a command is: "exit CODE OUT_BYTES ERR_BYTES", a newline, both outputs.
 */
public class ShellScript {
  /** Each command gets a copy. Parsing the XML files costs more than most commands. */
  private static final Configuration SITE = new HdfsConfiguration();

  public static void main(String[] files) throws Exception {
    SITE.size(); // Parses the files; a copy of an unparsed configuration would parse them again.
    PrintStream answers = System.out;
    Map<String, UserGroupInformation> users = new HashMap<>();
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] fields = line.split("\t", -1);
      UserGroupInformation user =
          users.computeIfAbsent(fields[0], ShellScript::userOf);
      String[] arguments =
          Arrays.stream(fields, 2, fields.length - 1)
              .map(String::translateEscapes)
              .toArray(String[]::new);
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      ByteArrayOutputStream err = new ByteArrayOutputStream();
      System.setOut(new PrintStream(out, true, "UTF-8"));
      System.setErr(new PrintStream(err, true, "UTF-8"));
      System.setIn(new ByteArrayInputStream(Files.readAllBytes(Path.of(files[0]))));
      int code = user.doAs((PrivilegedExceptionAction<Integer>) () -> run(fields[1], arguments));
      System.out.flush();
      System.err.flush();
      answers.println("exit " + code + " " + out.size() + " " + err.size());
      out.writeTo(answers);
      err.writeTo(answers);
      answers.flush();
    }
  }

  private static UserGroupInformation userOf(String name) {
    if (UserGroupInformation.isSecurityEnabled()) {
      return loginOf(name);
    }
    String[] both = name.split(" by ");
    UserGroupInformation real = UserGroupInformation.createRemoteUser(both[both.length - 1]);
    return both.length == 1 ? real : UserGroupInformation.createProxyUser(both[0], real);
  }

  private static UserGroupInformation loginOf(String path) {
    try {
      if (!path.startsWith("/")) {
        return UserGroupInformation.getLoginUser();
      }
      if (!path.endsWith(".token")) {
        return UserGroupInformation.getUGIFromTicketCache(path, null);
      }
      UserGroupInformation holder = UserGroupInformation.createRemoteUser("nobody");
      holder.addCredentials(Credentials.readTokenStorageFile(new File(path), SITE));
      return holder;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Tool toolOf(String name, Configuration conf) throws Exception {
    switch (name) {
      case "dfs":
        return new FsShell(conf);
      case "fsck":
        return new DFSck(conf);
      case "groups":
        return new GetGroups(conf);
      case "ec":
        return new ECAdmin(conf);
      case "cacheadmin":
        return new CacheAdmin(conf);
      case "crypto":
        return new CryptoAdmin(conf);
      case "key":
        return new KeyShell();
      case "debug":
        return byClass("DebugAdmin", conf);
      case "getconf":
        return byClass("GetConf", conf);
      case "storagepolicies":
        return byClass("StoragePolicyAdmin", conf);
      case "diskbalancer":
        return new org.apache.hadoop.hdfs.tools.DiskBalancerCLI(conf);
      case "dfsadmin":
        return new DFSAdmin(conf);
      case "dfsrouteradmin":
        // Only the tests of routers have this class on their class path.
        return (Tool)
            Class.forName("org.apache.hadoop.hdfs.tools.federation.RouterAdmin")
                .getConstructor(Configuration.class)
                .newInstance(conf);
      case "haadmin":
        return new DFSHAAdmin();
      case "oev":
        return new OfflineEditsViewer();
      case "lsSnapshottableDir":
        return new LsSnapshottableDir();
      case "lsSnapshot":
        return new LsSnapshot();
      case "snapshotDiff":
        return new SnapshotDiff(conf);
      default:
        throw new IllegalArgumentException("no tool " + name);
    }
  }

  private static Tool byClass(String name, Configuration conf) throws Exception {
    Constructor<?> constructor =
        Class.forName("org.apache.hadoop.hdfs.tools." + name)
            .getDeclaredConstructor(Configuration.class);
    constructor.setAccessible(true);
    return (Tool) constructor.newInstance(conf);
  }

  private static int viewImage(String[] arguments) {
    ExitUtil.disableSystemExit();
    try {
      return OfflineImageViewerPB.run(arguments);
    } catch (ExitUtil.ExitException e) {
      return e.status;
    } catch (Throwable e) {
      System.err.println("thrown: " + e);
      return 1;
    }
  }

  private static int run(String name, String[] arguments) throws Exception {
    if (name.equals("oiv")) {
      return viewImage(arguments);
    }
    Configuration conf = new HdfsConfiguration(SITE);
    Tool tool = name.equals("fetchdt") ? null : toolOf(name, conf);
    try {
      if (tool == null) {
        DelegationTokenFetcher.main(arguments);
        return 0;
      }
      if (name.equals("oev")) {
        // Hadoop reuses one op of each kind per thread, and reading XML does not reset all fields.
        FutureTask<Integer> task = new FutureTask<>(() -> ToolRunner.run(conf, tool, arguments));
        new Thread(task).start();
        return task.get();
      }
      return ToolRunner.run(conf, tool, arguments);
    } catch (Throwable e) {
      System.err.println("thrown: " + e);
      return -1;
    } finally {
      // As at the end of a process, clients and connections are closed: a server may restart.
      FileSystem.closeAll();
      ProtobufRpcEngine2.clearClientCache();
    }
  }
}
