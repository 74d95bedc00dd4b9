package hdfsd.junit;

import com.google.gson.Gson;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import javax.security.auth.login.LoginException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.security.UserGroupInformation;

/**
 * An HA cluster on this machine. It ends at {@link #close}, or with the JVM even if that is killed.
 * The class does not need JUnit, and its methods throw {@link ClusterException}.
 *
 * <p>A daemon is named by an id such as {@code dn1}, or as {@code active} or {@code standby}. A
 * method that causes a fault returns when the fault is in effect.
 */
public final class HdfsCluster implements AutoCloseable {
  /** {@link #close} runs these steps, the newest first. */
  private final Deque<AutoCloseable> cleanups = new ArrayDeque<>();

  private Path directory;
  private volatile Description description;
  private volatile boolean disturbed;

  /** Whether {@link WithHdfs} has started the cluster, so that only certain tests can use it. */
  private final boolean scoped;

  private HdfsCluster(boolean scoped) {
    this.scoped = scoped;
  }

  /** Runs {@code hdfsd cluster up} with these options, and returns when a write would succeed. */
  public static HdfsCluster start(String... options) {
    return start(new HdfsCluster(false), options, other -> true);
  }

  /** Starts the cluster of an annotation, whose tests can also use the {@code outer} clusters. */
  static HdfsCluster startScoped(String[] options, List<HdfsCluster> outer) {
    return start(new HdfsCluster(true), options, other -> !other.scoped || outer.contains(other));
  }

  private static HdfsCluster start(
      HdfsCluster cluster, String[] options, Predicate<HdfsCluster> isNeighbour) {
    boolean interrupted = Thread.interrupted();
    try {
      cluster.cleanups.push(() -> RunningClusters.remove(cluster));
      cluster.up(RunningClusters.add(cluster, options, isNeighbour), options);
      return cluster;
    } catch (IOException | LoginException | RuntimeException cause) {
      ClusterException error = new ClusterException("no cluster: " + cause.getMessage(), cause);
      cluster.cleanUp().forEach(error::addSuppressed);
      throw error;
    } finally {
      Command.restoreInterrupt(interrupted);
    }
  }

  private void up(String name, String[] options) throws IOException, LoginException {
    if (!"Linux".equals(System.getProperty("os.name"))) {
      throw new ClusterException("hdfsd needs Linux: run the tests in a container or in WSL 2");
    }
    directory = Files.createTempDirectory("hdfsd-");
    cleanups.push(this::deleteDirectory);
    List<String> words = new ArrayList<>(Arrays.asList("up", "--json", "--faults", "--temporary"));
    words.add("--owner=" + Files.readSymbolicLink(Paths.get("/proc/self")));
    words.add("--name=" + name);
    words.addAll(Arrays.asList(options));
    Command up = new Command(directory, words);
    try {
      // These calls only load Hadoop's classes, which is slow, while the cluster is starting.
      UserGroupInformation.getLoginUser();
      FileSystem.getFileSystemClass("hdfs", new Configuration());
    } finally {
      description = new Gson().fromJson(up.result(), Description.class);
      cleanups.push(() -> finish("down"));
    }
    if (description.security != null) {
      KerberosLogin login = new KerberosLogin();
      cleanups.push(login);
      login.logIn(description, configuration());
    }
  }

  /** Returns {@code hdfs://hdfsd}, or {@code hdfs://hdfsd-2} and so on beside other clusters. */
  public String url() {
    return description.url;
  }

  /** Returns the settings for clients, which are empty until the cluster has started. */
  Map<String, String> settings() {
    return description == null ? Collections.emptyMap() : description.settings;
  }

  /**
   * Returns a new configuration whose default file system is this cluster. It also resolves the
   * URLs of the other clusters that are running now.
   */
  public Configuration configuration() {
    Configuration conf = new Configuration();
    // Clusters reuse their URLs, so Hadoop's caches would return the client of another one.
    conf.setBoolean("fs.hdfs.impl.disable.cache", true);
    conf.setBoolean("fs.viewfs.impl.disable.cache", true);
    conf.setBoolean("fs.webhdfs.impl.disable.cache", true);
    conf.setBoolean("fs.swebhdfs.impl.disable.cache", true);
    conf.set("dfs.client.context", directory.toString());
    description.settings.forEach(conf::set);
    RunningClusters.addNameservices(conf);
    return conf;
  }

  /** Returns a new client of the current user, which is closed with the cluster at the latest. */
  public synchronized FileSystem fileSystem() {
    try {
      FileSystem fs = FileSystem.get(configuration());
      cleanups.push(fs);
      return fs;
    } catch (IOException error) {
      throw new ClusterException("can't create a client", error);
    }
  }

  /** Returns a user for {@code doAs}. A secure cluster has alice, bob and the superuser hdfs. */
  public UserGroupInformation user(String name) {
    if (description.security == null) {
      return UserGroupInformation.createRemoteUser(name);
    }
    Map<String, Description.User> users = description.security.users;
    Description.User user = users.get(name);
    if (user == null) {
      throw new ClusterException("no user " + name + ": there are " + users.keySet());
    }
    try {
      return UserGroupInformation.loginUserFromKeytabAndReturnUGI(user.principal, user.keytab);
    } catch (IOException error) {
      throw new ClusterException("can't log in as " + name, error);
    }
  }

  /** Returns the variables with which a child process uses the cluster. */
  public Map<String, String> environment() {
    return Collections.unmodifiableMap(description.env);
  }

  /** Returns the temporary directory with the site files, data and logs. */
  public Path directory() {
    return directory;
  }

  /** Returns the id of the active NameNode. During a failover, this waits for the new one. */
  public String active() {
    return call("wait");
  }

  /** Makes a standby NameNode active without a crash, and returns its id. */
  public String failover() {
    return run("failover");
  }

  /** Ends a daemon with SIGKILL. It stays down until it is healed. */
  public void kill(String daemon) {
    run("kill", daemon);
  }

  /** Ends a daemon with SIGTERM. It stays down until it is healed. */
  public void stop(String daemon) {
    run("stop", daemon);
  }

  /** Suspends a daemon, whose connections stay open and silent. */
  public void freeze(String daemon) {
    run("freeze", daemon);
  }

  /** Cuts a daemon off from the network. */
  public void partition(String daemon) {
    run("partition", daemon);
  }

  /** Delays each request that a daemon receives. */
  public void delay(String daemon, Duration delay) {
    run("delay", daemon, String.valueOf(delay.toNanos() / 1e9));
  }

  /** Makes a daemon execute the next calls of an RPC method without replying to them. */
  public void dropReplies(String daemon, String method, int count) {
    run("drop-replies", daemon, method, "--count=" + count);
  }

  /** Makes a daemon answer the next calls of an RPC method with an exception. */
  public void failCalls(String daemon, String method, int count, Class<? extends Exception> type) {
    run("fail-calls", daemon, method, "--count=" + count, "--exception=" + type.getName());
  }

  /** Heals the faults of one daemon. */
  public void heal(String daemon) {
    run("heal", daemon);
  }

  /** Heals all faults, and waits until the cluster is healthy. */
  public void heal() {
    finish("heal");
    finish("wait", "--healthy");
    disturbed = false;
  }

  void healIfDisturbed() {
    if (disturbed) {
      heal();
    }
  }

  /**
   * Runs any subcommand of {@code hdfsd cluster}, as in {@code run("corrupt-replica", "dn1",
   * "/a")}, and returns its output.
   */
  public String run(String... words) {
    disturbed = true;
    return call(words);
  }

  private String call(String... words) {
    return new Command(directory, Arrays.asList(words)).result();
  }

  private void finish(String... words) {
    new Command(directory, Arrays.asList(words)).resultDespiteInterrupts();
  }

  /** Closes the clients, stops the daemons and deletes their data. */
  @Override
  public void close() {
    List<Exception> failures = cleanUp();
    if (!failures.isEmpty()) {
      ClusterException error = new ClusterException("can't close the cluster in " + directory);
      failures.forEach(error::addSuppressed);
      throw error;
    }
  }

  private synchronized List<Exception> cleanUp() {
    List<Exception> failures = new ArrayList<>();
    boolean interrupted = false;
    while (!cleanups.isEmpty()) {
      interrupted |= Thread.interrupted(); // Hadoop's client can't close files with the flag set.
      try {
        cleanups.pop().close();
      } catch (Exception error) {
        failures.add(error);
      }
    }
    Command.restoreInterrupt(interrupted);
    return failures;
  }

  /** Deletes the directory, which also stops any daemons that a failed command has left. */
  private void deleteDirectory() throws IOException {
    try (Stream<Path> paths = Files.walk(directory)) {
      paths.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    }
  }
}
