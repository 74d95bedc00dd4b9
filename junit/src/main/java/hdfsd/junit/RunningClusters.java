package hdfsd.junit;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.hadoop.conf.Configuration;

/** The clusters of this JVM and their names. Clusters that one test can use get different URLs. */
final class RunningClusters {
  private static final String DEFAULT_NAME = "hdfsd";
  private static final String NAMESERVICES = "dfs.nameservices";
  private static final Pattern KEY_WITH_DEFAULT_NAME = Pattern.compile("^[^=]*\\.hdfsd[.=]");
  private static final String ADDRESS_KEYS =
      "dfs\\.(ha\\.namenodes|client\\.failover\\..*|namenode\\.(rpc|https?)-address)";
  private static final Map<HdfsCluster, String> NAMES = new HashMap<>();

  private RunningClusters() {}

  /** Registers a cluster, and returns the name from its options or one that no neighbour has. */
  static synchronized String add(
      HdfsCluster cluster, String[] options, Predicate<HdfsCluster> isNeighbour) {
    String name = nameIn(options);
    if (name == null) {
      name = NAMES.keySet().stream().anyMatch(isNeighbour) ? unusedName() : DEFAULT_NAME;
    }
    NAMES.put(cluster, name);
    return name;
  }

  static synchronized void remove(HdfsCluster cluster) {
    NAMES.remove(cluster);
  }

  /** Returns the name that the options give or that their keys depend on, or null. */
  private static String nameIn(String[] options) {
    String name = null;
    for (int i = 0; i < options.length; i++) {
      if (options[i].startsWith("--name=")) {
        name = options[i].substring("--name=".length());
      } else if (i > 0 && options[i - 1].equals("--name")) {
        name = options[i];
      } else if (name == null && KEY_WITH_DEFAULT_NAME.matcher(options[i]).find()) {
        name = DEFAULT_NAME;
      }
    }
    return name;
  }

  private static String unusedName() {
    Set<String> used = new HashSet<>(NAMES.values());
    String name = DEFAULT_NAME;
    for (int number = 2; used.contains(name); number++) {
      name = DEFAULT_NAME + "-" + number;
    }
    return name;
  }

  /** Adds the nameservices of the other clusters, unless several clusters have the same name. */
  static synchronized void addNameservices(Configuration conf) {
    Map<String, List<HdfsCluster>> byName =
        NAMES.keySet().stream().collect(Collectors.groupingBy(NAMES::get));
    byName.forEach(
        (name, clusters) -> {
          if (clusters.size() == 1) {
            addNameservice(conf, name, clusters.get(0).settings());
          }
        });
  }

  private static void addNameservice(Configuration conf, String name, Map<String, String> source) {
    boolean isKnown = conf.getTrimmedStringCollection(NAMESERVICES).contains(name);
    if (isKnown || !name.equals(source.get(NAMESERVICES))) {
      return;
    }
    conf.set(NAMESERVICES, conf.get(NAMESERVICES) + "," + name);
    Pattern wanted = Pattern.compile(ADDRESS_KEYS + "\\." + name + "(\\..*)?");
    source.keySet().stream()
        .filter(key -> wanted.matcher(key).matches())
        .forEach(key -> conf.set(key, source.get(key)));
  }
}
