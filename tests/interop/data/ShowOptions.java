import java.security.KeyStore;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/** Prints the properties that begin with "t.", or with an argument the number of authorities. */
public class ShowOptions {
  public static void main(String[] arguments) {
    if (arguments.length > 0) {
      System.out.println(authorities());
      return;
    }
    for (String name : System.getProperties().stringPropertyNames()) {
      if (name.startsWith("t.")) {
        System.out.println(name + "=" + System.getProperty(name));
      }
    }
  }

  private static int authorities() {
    try {
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init((KeyStore) null);
      return ((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers().length;
    } catch (java.security.GeneralSecurityException error) {
      return 0;
    }
  }
}
