import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/** Workers that use directories as registers, whose histories Porcupine checks. */
class Registers {
  /** The owner of a directory, which all machines set. */
  private static final String OWNER = "owner";
  /** An owner that changes rarely, so that a call which runs again is read before the next one. */
  private static final String CALM = "calm-owner";
  /** The name of a directory's only child. A rename is a compare-and-swap. */
  private static final String NAME = "name";
  private static final String INITIAL = "initial";
  private static final AtomicInteger NUMBERS = new AtomicInteger();

  static void prepare(FileSystem fs, Path round) throws IOException {
    fs.mkdirs(new Path(round, NAME + "/" + INITIAL));
    for (String register : List.of(OWNER, CALM)) {
      fs.mkdirs(new Path(round, register));
      fs.setOwner(new Path(round, register), INITIAL, null);
    }
  }

  static void start(String machine, String service) throws Exception {
    FileSystem rpc = ChaosClient.connect("hdfs://" + service);
    ChaosClient.repeat(machine + "-rpc", 300, () -> {
      set(rpc, OWNER);
      read(rpc, OWNER);
    });
    FileSystem names = ChaosClient.connect("hdfs://" + service);
    ChaosClient.repeat(machine + "-names", 100, () -> {
      ChaosClient.Call seen = read(names, NAME);
      Thread.sleep(100); // Another client may now be faster, or a fault may begin.
      swap(names, seen);
    });
    if (machine.equals("client")) {
      FileSystem calm = ChaosClient.connect("hdfs://" + service);
      ChaosClient.repeat("client-calm", 700, () -> set(calm, CALM));
      FileSystem web = ChaosClient.connect("webhdfs://" + service);
      ChaosClient.repeat("client-web", 400, () -> {
        set(web, OWNER);
        read(web, OWNER);
        read(web, NAME);
      });
    }
    for (String id : rpc.getConf().getTrimmedStrings("dfs.ha.namenodes." + service)) {
      String suffix = "-address." + service + "." + id;
      String address = rpc.getConf().get("dfs.namenode.rpc" + suffix);
      if (address.startsWith(machine + ":")) {
        startLocal(machine, address, rpc.getConf().get("dfs.namenode.http" + suffix));
      }
    }
  }

  /** Starts workers that never fail over, and so get a NameNode's first and last answers. */
  private static void startLocal(String machine, String rpcAddress, String webAddress)
      throws Exception {
    FileSystem rpc = ChaosClient.connect("hdfs://" + rpcAddress);
    ChaosClient.repeat(machine + "-local-rpc", 100, () -> {
      if (read(rpc, OWNER).value != null) {
        read(rpc, CALM);
        set(rpc, OWNER);
      }
    });
    FileSystem web = ChaosClient.connect("webhdfs://" + webAddress);
    ChaosClient.repeat(machine + "-local-web", 150, () -> read(web, OWNER));
  }

  private static ChaosClient.Call read(FileSystem fs, String register) {
    ChaosClient.Call call = new ChaosClient.Call("read", ChaosClient.round + "/" + register);
    Path path = new Path(call.key);
    call.make(() -> {
      try {
        call.value = register.equals(NAME) ? children(fs, path) : fs.getFileStatus(path).getOwner();
      } catch (FileNotFoundException e) {
        call.value = "missing";
      }
      return true;
    });
    call.print();
    return call;
  }

  private static String children(FileSystem fs, Path path) throws IOException {
    return Arrays.stream(fs.listStatus(path))
        .map(child -> child.getPath().getName())
        .collect(Collectors.joining(","));
  }

  private static void set(FileSystem fs, String register) {
    if (ChaosClient.mayWrite) {
      ChaosClient.Call call = write("set", ChaosClient.round + "/" + register);
      call.make(() -> {
        fs.setOwner(new Path(call.key), call.value, null);
        return true;
      });
      call.print();
    }
  }

  private static void swap(FileSystem fs, ChaosClient.Call seen) {
    if (ChaosClient.mayWrite && seen.value != null) {
      ChaosClient.Call call = write("swap", seen.key);
      call.old = seen.value;
      call.make(() -> fs.rename(new Path(call.key, call.old), new Path(call.key, call.value)));
      call.print();
    }
  }

  private static ChaosClient.Call write(String kind, String key) {
    ChaosClient.Call call = new ChaosClient.Call(kind, key);
    call.value = call.client + "-" + NUMBERS.incrementAndGet();
    return call;
  }
}
