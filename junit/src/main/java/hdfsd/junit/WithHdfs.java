package hdfsd.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class or a test method an HA cluster of its own.
 *
 * <p>Constructors, tests and lifecycle methods can declare parameters of the types {@link
 * HdfsCluster}, {@code Configuration} and {@code FileSystem}. Faults are healed after each test.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(HdfsExtension.class)
public @interface WithHdfs {
  int namenodes() default 2;

  int journalnodes() default 3;

  int datanodes() default 3;

  /** Turns on Kerberos, and logs the JVM in as the superuser until the cluster ends. */
  boolean secure() default false;

  /** Lists settings for all daemons and clients, each as {@code KEY=VALUE}. */
  String[] settings() default {};

  /** Lists further arguments of {@code hdfsd cluster up}, one word each: {@code --racks=2}. */
  String[] options() default {};
}
