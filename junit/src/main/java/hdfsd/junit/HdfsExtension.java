package hdfsd.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** The extension behind {@link WithHdfs}. */
final class HdfsExtension implements ParameterResolver, BeforeEachCallback, AfterEachCallback {
  /** Holds the cluster that a class may have kept in a field, under the id of its context. */
  private static final Namespace KEPT = Namespace.create(HdfsExtension.class, "kept");

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return type == HdfsCluster.class || type == Configuration.class || type == FileSystem.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    HdfsCluster cluster = clusterOf(context);
    if (!context.getTestMethod().isPresent()) {
      // The wrapper keeps JUnit from closing the cluster with this context.
      context.getStore(KEPT).put(context.getUniqueId(), Optional.of(cluster));
    }
    if (type == Configuration.class) {
      return cluster.configuration();
    }
    return type == FileSystem.class ? cluster.fileSystem() : cluster;
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    clusterOf(context);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    clusterOf(context).healIfDisturbed();
  }

  /** Returns the cluster of the nearest annotated method or class, and starts it at first use. */
  private static HdfsCluster clusterOf(ExtensionContext context) {
    Optional<WithHdfs> annotation = findAnnotation(context.getElement(), WithHdfs.class);
    if (!annotation.isPresent()) {
      return clusterOf(context.getParent().get());
    }
    return context
        .getStore(Namespace.create(HdfsExtension.class, context.getUniqueId()))
        .getOrComputeIfAbsent(annotation.get(), key -> new Started(key, context), Started.class)
        .cluster;
  }

  /** Returns the clusters that the classes around a context have received outside of tests. */
  private static List<HdfsCluster> keptAround(ExtensionContext context) {
    List<HdfsCluster> clusters = new ArrayList<>();
    for (ExtensionContext at = context; at != null; at = at.getParent().orElse(null)) {
      Optional<?> kept = at.getStore(KEPT).get(at.getUniqueId(), Optional.class);
      if (kept != null) {
        clusters.add((HdfsCluster) kept.get());
      }
    }
    return clusters;
  }

  /** A cluster that JUnit closes with its context. JUnit before 5.13 needs the older interface. */
  @SuppressWarnings("deprecation")
  private static final class Started
      implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    final HdfsCluster cluster;

    Started(WithHdfs wanted, ExtensionContext context) {
      List<String> options = new ArrayList<>();
      options.add("--namenodes=" + wanted.namenodes());
      options.add("--journalnodes=" + wanted.journalnodes());
      options.add("--datanodes=" + wanted.datanodes());
      if (wanted.secure()) {
        options.add("--secure");
      }
      for (String setting : wanted.settings()) {
        options.add("-D" + setting);
      }
      options.addAll(Arrays.asList(wanted.options()));
      cluster = HdfsCluster.startScoped(options.toArray(new String[0]), keptAround(context));
    }

    @Override
    public void close() {
      cluster.close();
    }
  }
}
