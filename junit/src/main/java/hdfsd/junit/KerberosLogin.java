package hdfsd.junit;

import com.sun.security.auth.module.Krb5LoginModule;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.security.auth.Subject;
import javax.security.auth.login.LoginException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.security.authentication.util.KerberosName;

/** The JVM's login to a secure cluster. Java and Hadoop keep this state in static fields. */
final class KerberosLogin implements AutoCloseable {
  private static final String KRB5_CONF = "java.security.krb5.conf";
  private static final AtomicBoolean IN_USE = new AtomicBoolean();

  private final String formerKrb5Conf = System.getProperty(KRB5_CONF);
  private final UserGroupInformation formerUser = UserGroupInformation.getLoginUser();

  /** Remembers the state that {@link #close} restores. */
  KerberosLogin() throws IOException {
    if (IN_USE.getAndSet(true)) {
      throw new ClusterException("a JVM can use only one secure cluster at a time");
    }
  }

  void logIn(Description cluster, Configuration conf) throws IOException, LoginException {
    Description.User user = cluster.security.users.get(cluster.superuser);
    System.setProperty(KRB5_CONF, cluster.security.krb5Conf);
    reloadKrb5Conf(user);
    KerberosName.resetDefaultRealm();
    UserGroupInformation.setConfiguration(conf);
    UserGroupInformation.loginUserFromKeytab(user.principal, user.keytab);
  }

  /** Logs in once without Hadoop, which is the only public way to make Java reread krb5.conf. */
  private static void reloadKrb5Conf(Description.User user) throws LoginException {
    Map<String, String> options = new HashMap<>();
    options.put("refreshKrb5Config", "true");
    options.put("useKeyTab", "true");
    options.put("keyTab", user.keytab);
    options.put("principal", user.principal);
    Krb5LoginModule module = new Krb5LoginModule();
    module.initialize(new Subject(), null, new HashMap<>(), options);
    module.login();
  }

  @Override
  public void close() {
    if (formerKrb5Conf == null) {
      System.clearProperty(KRB5_CONF);
    } else {
      System.setProperty(KRB5_CONF, formerKrb5Conf);
    }
    UserGroupInformation.setConfiguration(new Configuration());
    UserGroupInformation.setLoginUser(formerUser);
    IN_USE.set(false);
  }
}
