import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.ContentSummary;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.LocatedFileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RemoteIterator;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.ReadStatistics;
import org.apache.hadoop.hdfs.client.HdfsDataInputStream;

/**
 * Repeats one operation of Hadoop's unmodified client in many threads, with a connection for each.
 *
 * <p>One JVM can have several loads, each with its own cluster, users and directory. Each line of
 * the input is the name of a load and a command, and each reply is a line of JSON. "connect THREADS
 * USER CONF" makes the load, and "site GROUP USER..." moves it into the tree of {@link #buildSite}.
 * "open ROW THREADS" prepares the operation for so many of the threads, "run SECONDS" repeats it,
 * and "close" ends it. Every operation checks its result. "pace" repeats it in one thread with
 * short pauses, until "stop" returns the figures.
 *
 * <p>A new row needs a case in {@link #operation} and a line in JAVA_ROWS of bench/report/rows.py.
 */
public class ClientLoad {
  private static final int SNAPSHOTS = 2;
  private static final int FEW_FILES = 16;
  private static final int SPARK_TASKS = 2;
  private static final int TREE_FILES = 400;
  private static final int PER_DIRECTORY = 100;
  private static final int LARGE_BYTES = 64 << 20;
  private static final int READ_BYTES = 64 << 10;
  private static final long PAUSE_NANOS = 2_000_000;
  private static final byte[] SMALL = new byte[4096];
  private static final byte[] RECORD = new byte[1024];

  /** The bytes that finished streams have read without a short circuit. */
  private static final AtomicLong OTHER_BYTES = new AtomicLong();

  /** The work of one thread. */
  interface Operation extends Closeable {
    /** Performs the operation once; `number` differs for each call of this thread. */
    void run(long number) throws IOException;

    @Override
    default void close() throws IOException {}
  }

  /** A kind of operation in a mix, with its relative frequency. */
  private record Share(int weight, Operation operation) {}

  private final List<FileSystem> clients = new ArrayList<>();
  private final List<Operation> operations = new ArrayList<>();
  private final Map<FileSystem, Sweep> sweeps = new HashMap<>();
  private final Map<String, Integer> rounds = new HashMap<>();
  private final ExecutorService pool;
  private final long[] done;
  private final Configuration conf = new HdfsConfiguration();
  private final String superuser;
  private Path base;
  private Path tree;
  private Path large;
  private Path few;
  private Future<String> paced;
  private volatile boolean isPacing;

  private ClientLoad(String name, int threads, String user, String confDirectory) throws Exception {
    conf.addResource(new Path(confDirectory, "core-site.xml"));
    conf.addResource(new Path(confDirectory, "hdfs-site.xml"));
    conf.set("dfs.client.context", name); // Each load caches its own connections to DataNodes.
    pool = Executors.newFixedThreadPool(threads);
    superuser = user;
    done = new long[threads];
    workIn(new Path("/bench/java"));
    logIn(List.of(user));
  }

  private void workIn(Path directory) {
    base = directory;
    tree = new Path(base, "tree");
    large = new Path(base, "large");
    few = new Path(base, "few");
  }

  /** Divides the threads among the users. */
  private void logIn(List<String> users) throws Exception {
    for (FileSystem client : clients) {
      client.close();
    }
    clients.clear();
    for (int i = 0; i < done.length; i++) {
      // Hadoop shares a connection only within one login, and naming the user makes a new login.
      String user = users.get(i % users.size());
      clients.add(FileSystem.newInstance(FileSystem.getDefaultUri(conf), conf, user));
    }
  }

  /**
   * Builds a tree with quotas, a storage policy and snapshots, and continues as the users. They own
   * none of the files that they share, so only the group's entry in an inherited ACL admits them.
   */
  private String buildSite(String group, List<String> users) throws Exception {
    DistributedFileSystem fs = (DistributedFileSystem) clients.get(0);
    workIn(new Path("/bench/site"));
    require(fs.mkdirs(base, new FsPermission((short) 0750)), "mkdirs");
    String entry = "group:" + group + ":rwx";
    fs.modifyAclEntries(base, AclEntry.parseAclSpec(entry + ",default:" + entry, true));
    fs.setQuota(base, 100_000_000, 1L << 50);
    fs.setStoragePolicy(base, "HOT");
    fs.allowSnapshot(base);
    writeTree(fs);
    writeLarge(fs);
    writeFew(fs);
    for (int snapshot = 0; snapshot < SNAPSHOTS; snapshot++) {
      fs.createSnapshot(base, "s" + snapshot);
      for (int number = 2 * snapshot; number < TREE_FILES; number += PER_DIRECTORY) {
        require(fs.delete(treeFile(number), false), "delete");
        writeSmall(fs, treeFile(number));
        fs.setPermission(treeFile(number + 1), new FsPermission((short) 0640));
      }
    }
    logIn(users);
    return "{}";
  }

  /** Prepares a row for one thread, which may write below `own`. */
  private Operation operation(String row, FileSystem fs, Path own) throws Exception {
    if (row.startsWith("sweep_")) {
      return sweepOf(fs, own).operation(row.substring("sweep_".length()));
    }
    if (row.startsWith("job_")) {
      writeTree(fs);
      return new Jobs((DistributedFileSystem) fs, this::anyTreeFile, own)
          .operation(row.substring("job_".length()));
    }
    switch (row) {
      case "java_stat":
        writeTree(fs);
        return n -> expect(SMALL.length, fs.getFileStatus(treeFile(n % TREE_FILES)).getLen());
      case "java_missing":
        writeTree(fs);
        return n -> requireAbsent(fs, treeFile(n % TREE_FILES).suffix(".missing"));
      case "java_list":
        writeTree(fs);
        return n -> expect(PER_DIRECTORY, locatedFiles(fs, treeFile(n % TREE_FILES).getParent()));
      case "java_ls":
        writeTree(fs);
        return n -> expect(PER_DIRECTORY, fs.listStatus(anyTreeFile().getParent()).length);
      case "java_open":
        writeTree(fs);
        return n -> readSmall(fs, anyTreeFile());
      case "java_spark":
        return n -> sparkJob(fs, new Path(own, "table" + n));
      case "java_mix":
        writeTree(fs);
        return spotifyMix(fs, own);
      case "java_summary":
        writeTree(fs);
        return n -> expect(TREE_FILES, currentFiles(fs.getContentSummary(tree)));
      case "java_hflush":
        return flushes(fs, new Path(own, "log"), false);
      case "java_hsync":
        return flushes(fs, new Path(own, "log"), true);
      case "java_pread":
        writeLarge(fs);
        return positionedReads(fs.open(large));
      case "java_commit":
        fs.mkdirs(own);
        return n -> commitTask(fs, own, n);
      case "java_small":
        return n -> writeSmall(fs, new Path(own, "f" + n));
      case "java_write":
        // All rounds replace the same files, which would otherwise fill the disk.
        return n -> writeLarge(fs, new Path(base, "written/" + own.getName()));
      case "java_read":
        writeLarge(fs);
        return n -> readLarge(fs);
      case "local_read":
        writeLarge(fs);
        return withoutTcp(n -> readLarge(fs));
      case "local_pread":
        writeLarge(fs);
        return withoutTcp(positionedReads(fs.open(large)));
      case "local_open":
        writeTree(fs);
        return withoutTcp(n -> readSmall(fs, anyTreeFile()));
      case "striped_write":
        require(fs.mkdirs(own) && fs.getFileStatus(own).isErasureCoded(), "isErasureCoded");
        return n -> writeLarge(fs, new Path(own, "large"));
      case "striped_read":
        writeLarge(fs);
        require(fs.getFileStatus(large).isErasureCoded(), "isErasureCoded");
        return n -> readLarge(fs);
      default:
        throw new IllegalArgumentException("there is no row " + row);
    }
  }

  /** Returns the sweep of one thread at the site. All of its rows share their files. */
  private Sweep sweepOf(FileSystem fs, Path own) throws Exception {
    if (!sweeps.containsKey(fs)) {
      Path home = new Path("/bench/homes", own.getName());
      try (FileSystem admin = FileSystem.newInstance(fs.getUri(), conf, superuser)) {
        Sweep.prepare((DistributedFileSystem) admin, home, fs.getHomeDirectory().getName());
      }
      sweeps.put(fs, new Sweep((DistributedFileSystem) fs, this::anyTreeFile, own, home));
    }
    return sweeps.get(fs);
  }

  /** Makes an operation fail at its end if any stream has read without a short circuit. */
  private static Operation withoutTcp(Operation reading) {
    return new Operation() {
      @Override
      public void run(long number) throws IOException {
        reading.run(number);
      }

      @Override
      public void close() throws IOException {
        reading.close();
        expect(0, OTHER_BYTES.get());
      }
    };
  }

  private static void finish(FSDataInputStream in) throws IOException {
    ReadStatistics read = ((HdfsDataInputStream) in).getReadStatistics();
    OTHER_BYTES.addAndGet(read.getTotalBytesRead() - read.getTotalShortCircuitBytesRead());
    in.close();
  }

  static void readSmall(FileSystem fs, Path path) throws IOException {
    FSDataInputStream in = fs.open(path);
    in.readFully(new byte[SMALL.length]);
    finish(in);
  }

  private static long currentFiles(ContentSummary summary) {
    return summary.getFileCount() - summary.getSnapshotFileCount();
  }

  private static long locatedFiles(FileSystem fs, Path directory) throws IOException {
    long count = 0;
    RemoteIterator<LocatedFileStatus> files = fs.listLocatedStatus(directory);
    for (; files.hasNext(); count++) {
      expect(1, files.next().getBlockLocations().length);
    }
    return count;
  }

  private static Operation flushes(FileSystem fs, Path path, boolean syncs) throws IOException {
    FSDataOutputStream out = fs.create(path);
    return new Operation() {
      @Override
      public void run(long number) throws IOException {
        out.write(RECORD);
        if (syncs) {
          out.hsync();
        } else {
          out.hflush();
        }
      }

      @Override
      public void close() throws IOException {
        long written = out.getPos();
        out.close();
        expect(written, fs.getFileStatus(path).getLen());
      }
    };
  }

  private static Operation positionedReads(FSDataInputStream in) {
    ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES);
    return new Operation() {
      @Override
      public void run(long number) throws IOException {
        long offset = ThreadLocalRandom.current().nextLong(LARGE_BYTES / READ_BYTES) * READ_BYTES;
        in.readFully(offset, buffer.array());
        expect(offset, buffer.getLong(0));
      }

      @Override
      public void close() throws IOException {
        finish(in);
      }
    };
  }

  /** Makes the calls with which a task of MapReduce or Spark publishes an empty file. */
  private static void commitTask(FileSystem fs, Path output, long number) throws IOException {
    Path task = new Path(output, "_temporary/task" + number);
    Path part = new Path(task, "attempt/part");
    require(fs.mkdirs(part.getParent()), "mkdirs");
    fs.create(part).close();
    fs.setPermission(part, new FsPermission((short) 0640));
    require(fs.rename(part, new Path(output, "part" + number)), "rename");
    require(fs.delete(task, true), "delete");
  }

  /**
   * Makes the calls with which Spark 4.1 writes a Parquet table and reads it. They are those in the
   * audit log of one round of `parquet` in tests/apps/spark/jobs.py.
   */
  private static void sparkJob(FileSystem fs, Path table) throws IOException {
    Path job = new Path(table, "_temporary/0");
    require(fs.mkdirs(job), "mkdirs");
    for (int task = 0; task < SPARK_TASKS; task++) {
      Path attempt = new Path(job, "_temporary/attempt" + task);
      Path committed = new Path(job, "task" + task);
      Path part = writeSmall(fs, new Path(attempt, "part" + task));
      expect(SMALL.length, fs.getFileStatus(part).getLen());
      require(fs.exists(attempt), "exists");
      require(fs.getFileStatus(attempt).isDirectory(), "isDirectory");
      requireAbsent(fs, committed);
      require(fs.rename(attempt, committed), "rename");
    }
    FileStatus[] tasks = fs.listStatus(job, path -> !path.getName().equals("_temporary"));
    expect(SPARK_TASKS, tasks.length);
    for (FileStatus task : tasks) {
      require(fs.getFileStatus(table).isDirectory(), "isDirectory");
      for (FileStatus part : fs.listStatus(task.getPath())) {
        Path target = new Path(table, part.getPath().getName());
        requireAbsent(fs, target);
        require(fs.rename(part.getPath(), target), "rename");
      }
    }
    require(fs.delete(job.getParent(), true), "delete");
    fs.create(new Path(table, "_SUCCESS")).close();
    expect(0, fs.delete(new Path(table, ".spark-staging"), true) ? 1 : 0);
    readSparkTable(fs, table);
  }

  private static void readSparkTable(FileSystem fs, Path table) throws IOException {
    require(fs.exists(table), "exists");
    requireAbsent(fs, new Path(table, "_spark_metadata"));
    require(fs.getFileStatus(table).isDirectory(), "isDirectory");
    FileStatus[] parts = fs.listStatus(table, path -> path.getName().startsWith("part"));
    expect(SPARK_TASKS, parts.length);
    readSmall(fs, parts[0].getPath()); // Spark takes the schema from one file.
    for (FileStatus part : parts) {
      expect(SMALL.length, fs.getFileStatus(part.getPath()).getLen());
      readSmall(fs, part.getPath());
    }
  }

  /**
   * Returns a random mix in the proportions of Spotify's cluster, from table 1 of Niazi et al.,
   * "HopsFS: Scaling Hierarchical File System Metadata Using NewSQL Databases", FAST 2017. Weights
   * are hundredths of a percent. The missing 150 are the blocks of the 120 new files.
   */
  private Operation spotifyMix(FileSystem fs, Path own) throws IOException {
    writeFew(fs);
    require(fs.mkdirs(own), "mkdirs");
    OwnFiles files = new OwnFiles(fs, own);
    String owner = fs.getFileStatus(own).getOwner();
    short replicas = fs.getDefaultReplication(own);
    return mixOf(
        new Share(6873, n -> fs.open(anyTreeFile()).close()),
        new Share(1304, n -> expect(SMALL.length, fs.getFileStatus(anyTreeFile()).getLen())),
        new Share(396, n -> require(fs.getFileStatus(few).isDirectory(), "isDirectory")),
        new Share(851, n -> expect(FEW_FILES, fs.listStatus(few).length)),
        new Share(49, n -> expect(1, fs.listStatus(anyTreeFile()).length)),
        new Share(130, n -> files.rename()),
        new Share(120, n -> files.create()),
        new Share(75, n -> files.delete()),
        new Share(32, n -> fs.setOwner(own, owner, null)),
        new Share(14, n -> require(fs.setReplication(files.oldest(), replicas), "setReplication")),
        new Share(3, n -> fs.setPermission(files.oldest(), new FsPermission((short) 0640))),
        new Share(2, n -> require(fs.mkdirs(files.newName()), "mkdirs")),
        new Share(1, n -> expect(FEW_FILES, fs.getContentSummary(few).getFileCount())));
  }

  /** Performs each operation once, so that a rare one cannot fail unnoticed, and returns the mix. */
  private static Operation mixOf(Share... shares) throws IOException {
    List<Operation> lots = new ArrayList<>();
    for (Share share : shares) {
      share.operation().run(0);
      for (int i = 0; i < share.weight(); i++) {
        lots.add(share.operation());
      }
    }
    return n -> lots.get(ThreadLocalRandom.current().nextInt(lots.size())).run(n);
  }

  /** The files that one thread of a mix creates and changes. */
  private static class OwnFiles {
    private final FileSystem fs;
    private final Path directory;
    private final Deque<Path> paths = new ArrayDeque<>();
    private long names;
    private long created;

    OwnFiles(FileSystem fs, Path directory) {
      this.fs = fs;
      this.directory = directory;
    }

    Path newName() {
      return new Path(directory, "n" + names++);
    }

    /** Writes a file of one block. Every fourth file has two. */
    void create() throws IOException {
      Path path = newName();
      long blockBytes = ++created % 4 == 0 ? SMALL.length / 2 : fs.getDefaultBlockSize(path);
      short replicas = fs.getDefaultReplication(path);
      try (FSDataOutputStream out = fs.create(path, true, SMALL.length, replicas, blockBytes)) {
        out.write(SMALL);
      }
      paths.add(path);
    }

    Path oldest() throws IOException {
      if (paths.isEmpty()) {
        create();
      }
      return paths.element();
    }

    void rename() throws IOException {
      Path target = newName();
      require(fs.rename(oldest(), target), "rename");
      paths.remove();
      paths.add(target);
    }

    void delete() throws IOException {
      require(fs.delete(oldest(), false), "delete");
      paths.remove();
    }
  }

  private Path anyTreeFile() {
    return treeFile(ThreadLocalRandom.current().nextInt(TREE_FILES));
  }

  static Path writeSmall(FileSystem fs, Path path) throws IOException {
    try (FSDataOutputStream out = fs.create(path)) {
      out.write(SMALL);
    }
    return path;
  }

  private Path treeFile(long number) {
    return new Path(tree, "d" + number / PER_DIRECTORY + "/f" + number);
  }

  private void writeTree(FileSystem fs) throws Exception {
    if (!fs.exists(tree)) {
      List<Future<?>> writes = new ArrayList<>();
      for (int number = 0; number < TREE_FILES; number++) {
        Path path = treeFile(number);
        writes.add(pool.submit(() -> writeSmall(fs, path)));
      }
      for (Future<?> write : writes) {
        write.get();
      }
    }
  }

  private void writeFew(FileSystem fs) throws IOException {
    if (!fs.exists(few)) {
      for (int number = 0; number < FEW_FILES; number++) {
        fs.create(new Path(few, "f" + number)).close();
      }
    }
  }

  private void writeLarge(FileSystem fs) throws IOException {
    if (!fs.exists(large)) {
      writeLarge(fs, large);
    }
  }

  /** Writes a file in which each range that is read begins with its own offset. */
  private static void writeLarge(FileSystem fs, Path path) throws IOException {
    ByteBuffer range = ByteBuffer.allocate(READ_BYTES);
    try (FSDataOutputStream out = fs.create(path)) {
      for (long offset = 0; offset < LARGE_BYTES; offset += READ_BYTES) {
        out.write(range.putLong(0, offset).array());
      }
    }
  }

  private void readLarge(FileSystem fs) throws IOException {
    ByteBuffer range = ByteBuffer.allocate(READ_BYTES);
    FSDataInputStream in = fs.open(large);
    for (long offset = 0; offset < LARGE_BYTES; offset += READ_BYTES) {
      in.readFully(range.array());
      expect(offset, range.getLong(0));
    }
    finish(in);
  }

  static void expect(long expected, long found) throws IOException {
    if (found != expected) {
      throw new IOException("expected " + expected + ", but found " + found);
    }
  }

  static void require(boolean result, String call) throws IOException {
    if (!result) {
      throw new IOException(call + " returned false");
    }
  }

  static void requireAbsent(FileSystem fs, Path path) throws IOException {
    if (fs.exists(path)) {
      throw new IOException(path + " exists");
    }
  }

  private String open(String row, int threads) throws Exception {
    operations.clear();
    // A later round of the row must not find the names of an earlier one.
    int round = rounds.merge(row, 1, Integer::sum);
    Path directory = new Path(base, row.replace(':', '_') + (round == 1 ? "" : round));
    for (int i = 0; i < threads; i++) {
      operations.add(operation(row, clients.get(i), new Path(directory, "" + i)));
    }
    return "{}";
  }

  /** Each thread performs at least one operation. The time includes the end of the last one. */
  private String run(double seconds) throws Exception {
    long began = System.nanoTime();
    long end = began + (long) (seconds * 1e9);
    List<Callable<LongStream>> loops = new ArrayList<>();
    for (int i = 0; i < operations.size(); i++) {
      int thread = i;
      loops.add(() -> repeat(thread, end));
    }
    List<Future<LongStream>> finished = pool.invokeAll(loops);
    double took = (System.nanoTime() - began) / 1e9;
    LongStream all = LongStream.empty();
    for (Future<LongStream> loop : finished) {
      all = LongStream.concat(all, loop.get());
    }
    return figures(all, took);
  }

  /** Leaves most of the machine to the cluster, as a client that does other work too. */
  private String repeatWithPauses() throws IOException {
    LongStream.Builder nanos = LongStream.builder();
    long began = System.nanoTime();
    do {
      LockSupport.parkNanos(PAUSE_NANOS);
      long before = System.nanoTime();
      operations.get(0).run(done[0]++);
      nanos.add(System.nanoTime() - before);
    } while (isPacing);
    return figures(nanos.build(), (System.nanoTime() - began) / 1e9);
  }

  private static String figures(LongStream all, double took) {
    long[] nanos = all.sorted().toArray();
    return String.format(
        Locale.ROOT,
        "{\"count\": %d, \"seconds\": %f, \"p50_ms\": %f, \"p99_ms\": %f, \"longest_ms\": %f}",
        nanos.length,
        took,
        nanos[nanos.length / 2] / 1e6,
        nanos[(int) (nanos.length * 99L / 100)] / 1e6,
        nanos[nanos.length - 1] / 1e6);
  }

  /** Returns the nanoseconds that each operation took. */
  private LongStream repeat(int thread, long end) throws IOException {
    LongStream.Builder nanos = LongStream.builder();
    long now = System.nanoTime();
    do {
      long before = now;
      operations.get(thread).run(done[thread]++);
      now = System.nanoTime();
      nanos.add(now - before);
    } while (now - end < 0);
    return nanos.build();
  }

  private String close() throws IOException {
    for (Operation operation : operations) {
      operation.close();
    }
    return "{}";
  }

  private String execute(String[] words) throws Exception {
    switch (words[0]) {
      case "site":
        return buildSite(words[1], List.of(words).subList(2, words.length));
      case "open":
        return open(words[1], Integer.parseInt(words[2]));
      case "run":
        return run(Double.parseDouble(words[1]));
      case "pace":
        isPacing = true;
        paced = pool.submit(this::repeatWithPauses);
        return "{}";
      case "stop":
        isPacing = false;
        return paced.get();
      case "close":
        return close();
      default:
        throw new IllegalArgumentException("there is no command " + words[0]);
    }
  }

  private static String answer(Map<String, ClientLoad> loads, String name, String command)
      throws Exception {
    if (!command.startsWith("connect ")) {
      return loads.get(name).execute(command.split(" "));
    }
    String[] words = command.split(" ", 4);
    loads.put(name, new ClientLoad(name, Integer.parseInt(words[1]), words[2], words[3]));
    return "{}";
  }

  public static void main(String[] arguments) throws Exception {
    PrintStream replies = System.out;
    System.setOut(System.err);
    Map<String, ClientLoad> loads = new HashMap<>();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      try {
        String[] parts = line.trim().split(" ", 2);
        replies.println(answer(loads, parts[0], parts[1]));
      } catch (Exception error) {
        String text = error.toString().replaceAll("[\"\\\\\\p{Cntrl}]", " ");
        replies.println("{\"error\": \"" + text + "\"}");
      }
      replies.flush();
    }
    System.exit(0);
  }
}
