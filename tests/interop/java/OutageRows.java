import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URI;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DFSOutputStream;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.protocol.DatanodeInfo;

/**
 * The applications of the table of outages, for Hadoop's client. outages/applications.py describes
 * the arguments and the output, and outages/python_rows.py does the same for other clients.
 */
public class OutageRows {
  private static final int FILE_BYTES = 16384;
  private static final int RECORD_BYTES = 700;
  private static final int READ_FILES = 4;

  private static final Configuration CONF = new HdfsConfiguration();
  private static final AtomicInteger NUMBERS = new AtomicInteger();
  private static final Set<String> DIRECTORIES = ConcurrentHashMap.newKeySet();
  /** The acknowledged length of each file. */
  private static final Map<Path, Integer> FILES = new ConcurrentHashMap<>();
  private static final List<Worker> WORKERS = new ArrayList<>();
  private static URI uri;
  private static Path top;
  private static String victim;
  private static double pace;
  private static volatile boolean over;

  interface Call {
    void run(Worker worker) throws Exception;
  }

  static class Worker extends Thread {
    final String row;
    final long pauseMs;
    final Call call;
    /** The stream that the current call writes. */
    volatile FSDataOutputStream out;
    /** The stream, if a call has used it while its pipeline began with the victim. */
    volatile FSDataOutputStream ledByVictim;

    Worker(String row, long pauseMs, Call call) {
      super("" + WORKERS.size());
      this.row = row;
      this.pauseMs = Math.round(pauseMs * pace);
      this.call = call;
      WORKERS.add(this);
    }

    @Override
    public void run() {
      String outcome = "ok";
      while (!over && !outcome.equals("broken")) {
        long began = System.nanoTime();
        try {
          call.run(this);
          outcome = "ok";
        } catch (Exception e) {
          e.printStackTrace();
          outcome = row.startsWith("hflush") ? "broken" : "failed";
        }
        String name = out != null && out == ledByVictim ? row + "-first" : row;
        System.out.println(
            String.join(" ", name, getName(), "" + began, "" + System.nanoTime(), outcome));
        try {
          Thread.sleep(pauseMs);
        } catch (InterruptedException e) {
          return;
        }
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    uri = URI.create(arguments[0]);
    top = new Path(arguments[1]);
    victim = arguments[2];
    pace = Double.parseDouble(arguments[3]);
    FileSystem fs = connect();
    for (int n = 0; n < READ_FILES; n++) {
      write(fs, new Path(top, "read" + n), null);
    }
    FileSystem names = connect();
    new Worker("mkdirs", 50, worker -> {
      String name = "" + NUMBERS.incrementAndGet();
      must(names.mkdirs(new Path(top, "directories/" + name)), "mkdirs " + name);
      DIRECTORIES.add(name);
    });
    new Worker("new-client", 400, worker -> {
      try (FileSystem fresh = connect()) {
        fresh.getFileStatus(top);
      }
    });
    for (int n = 0; n < 2; n++) {
      FileSystem reader = connect();
      FileSystem writer = connect();
      new Worker("read", 100, worker ->
          check(reader, new Path(top, "read" + NUMBERS.incrementAndGet() % READ_FILES), true));
      new Worker("write", 200, worker ->
          write(writer, new Path(top, "file" + NUMBERS.incrementAndGet()), worker));
    }
    List<FSDataOutputStream> streams = new ArrayList<>();
    for (int position = 0; position < 3 && uri.getScheme().equals("hdfs"); position++) {
      streams.add(openStream(position));
    }
    System.out.println("workers " + WORKERS.size());
    WORKERS.forEach(Thread::start);
    while (System.in.available() == 0) {
      for (Worker worker : WORKERS) {
        FSDataOutputStream out = worker.out;
        if (out != null && positionOfVictim(out) == 0) {
          worker.ledByVictim = out;
        }
      }
      Thread.sleep(100);
    }
    over = true;
    for (Worker worker : WORKERS) {
      worker.join();
    }
    for (FSDataOutputStream stream : streams) {
      try {
        stream.close();
      } catch (IOException e) {
        e.printStackTrace();
        System.out.println("close " + e.getClass().getSimpleName());
      }
    }
    verify(fs);
    System.exit(0);
  }

  /** Returns a client that shares neither connections nor caches with any other. */
  private static FileSystem connect() throws Exception {
    Configuration own = new Configuration(CONF);
    own.set("dfs.client.context", "context" + NUMBERS.incrementAndGet());
    return FileSystem.newInstance(uri, own, System.getenv("HADOOP_USER_NAME"));
  }

  /** Opens files until one has the victim at this position, and gives that one a worker. */
  private static FSDataOutputStream openStream(int position) throws Exception {
    FileSystem fs = connect();
    Path path = new Path(top, "stream" + position);
    for (int attempt = 0; attempt < 200; attempt++) {
      FSDataOutputStream out = fs.create(path, true);
      FILES.put(path, 0);
      Call flush = worker -> {
        int length = FILES.get(path);
        out.write(content(path, length, RECORD_BYTES));
        out.hflush();
        FILES.put(path, length + RECORD_BYTES);
      };
      flush.run(null);
      if (positionOfVictim(out) == position) {
        new Worker(position == 0 ? "hflush-first" : "hflush", 100, flush);
        return out;
      }
      out.close();
    }
    throw new IllegalStateException("no pipeline has " + victim + " at position " + position);
  }

  /** DFSOutputStream.getPipeline would wait for the lock that a blocked close holds. */
  private static int positionOfVictim(FSDataOutputStream out) throws Exception {
    if (!(out.getWrappedStream() instanceof DFSOutputStream)) {
      return -1;
    }
    Method getStreamer = DFSOutputStream.class.getDeclaredMethod("getStreamer");
    Method getNodes = getStreamer.getReturnType().getDeclaredMethod("getNodes");
    getStreamer.setAccessible(true);
    getNodes.setAccessible(true);
    DatanodeInfo[] nodes =
        (DatanodeInfo[]) getNodes.invoke(getStreamer.invoke(out.getWrappedStream()));
    return nodes == null
        ? -1 : Arrays.stream(nodes).map(DatanodeInfo::getIpAddr).toList().indexOf(victim);
  }

  private static void write(FileSystem fs, Path path, Worker worker) throws IOException {
    if (worker != null) {
      worker.out = null;
    }
    try (FSDataOutputStream out = fs.create(path, false)) {
      if (worker != null) {
        worker.out = out;
      }
      out.write(content(path, 0, FILE_BYTES));
    }
    FILES.put(path, FILE_BYTES);
  }

  private static byte[] content(Path path, int offset, int length) {
    byte[] data = new byte[length];
    int seed = Math.floorMod(path.getName().hashCode(), 251);
    for (int at = 0; at < length; at++) {
      data[at] = (byte) ((seed + offset + at) % 251);
    }
    return data;
  }

  private static void check(FileSystem fs, Path path, boolean isExact) throws IOException {
    int length = FILES.get(path);
    try (FSDataInputStream in = fs.open(path)) {
      byte[] data = isExact ? in.readAllBytes() : in.readNBytes(length);
      must(Arrays.equals(data, content(path, 0, length)), path + " has other data");
    }
  }

  private static void verify(FileSystem fs) throws IOException {
    Set<String> missing = new HashSet<>(DIRECTORIES);
    for (FileStatus status : fs.listStatus(new Path(top, "directories"))) {
      missing.remove(status.getPath().getName());
    }
    must(missing.isEmpty(), "directories are missing: " + missing);
    for (Path path : FILES.keySet()) {
      // A broken stream may have more data than was acknowledged.
      check(fs, path, !path.getName().startsWith("stream"));
    }
    fs.delete(top, true);
    System.out.println("verified " + FILES.size());
  }

  private static void must(boolean holds, String what) {
    if (!holds) {
      System.err.println(what);
      Runtime.getRuntime().halt(1);
    }
  }
}
