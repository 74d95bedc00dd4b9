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
  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return type == HdfsCluster.class || type == Configuration.class || type == FileSystem.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    HdfsCluster cluster = clusterOf(context);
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
        .getOrComputeIfAbsent(annotation.get(), Started::new, Started.class)
        .cluster;
  }

  /** A cluster that JUnit closes with its context. JUnit before 5.13 needs the older interface. */
  @SuppressWarnings("deprecation")
  private static final class Started
      implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    final HdfsCluster cluster;

    Started(WithHdfs wanted) {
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
      cluster = HdfsCluster.start(options.toArray(new String[0]));
    }

    @Override
    public void close() {
      cluster.close();
    }
  }
}
