import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.URL;
import java.security.PrivilegedExceptionAction;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.crypto.key.KeyProvider;
import org.apache.hadoop.crypto.key.KeyProviderFactory;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.security.authentication.client.AuthenticatedURL;
import org.apache.hadoop.security.token.DelegationTokenIssuer;
import org.apache.hadoop.security.token.Token;

/** Reads lines with a verb and the URI of a KMS or HttpFS server, and answers each with a line. */
public class SharedLogins {
  private static final Configuration CONF = new Configuration();
  private static Token<?> token;

  public static void main(String[] arguments) throws Exception {
    CONF.set("dfs.http.policy", "HTTP_AND_HTTPS"); // The gateways of the test have no TLS.
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      String[] words = line.split(" ");
      try {
        System.out.println(run(words[0], new URI(words[1])));
      } catch (Exception error) {
        System.out.println("refused " + error.toString().replace('\n', ' '));
      }
    }
  }

  private static String run(String verb, URI server) throws Exception {
    if (verb.equals("cookie")) {
      AuthenticatedURL.Token cookie = new AuthenticatedURL.Token();
      new AuthenticatedURL().openConnection(new URL(server.toString()), cookie).getResponseCode();
      return cookie.toString();
    }
    DelegationTokenIssuer issuer = (DelegationTokenIssuer) client(server);
    if (verb.equals("issue")) {
      token = issuer.getDelegationToken("alice");
      return "ok";
    }
    token.setService(new Text(issuer.getCanonicalServiceName()));
    if (verb.equals("renew")) {
      token.renew(CONF);
    } else if (verb.equals("cancel")) {
      token.cancel(CONF);
    } else {
      UserGroupInformation job = UserGroupInformation.createRemoteUser("job");
      job.addToken(token);
      job.doAs((PrivilegedExceptionAction<Object>) () -> {
        Object client = client(server);
        return client instanceof KeyProvider
            ? ((KeyProvider) client).getKeys()
            : ((FileSystem) client).listStatus(new Path("/user/alice"));
      });
    }
    return "ok";
  }

  private static Object client(URI server) throws Exception {
    return server.getScheme().equals("kms")
        ? KeyProviderFactory.get(server, CONF)
        : FileSystem.newInstance(server, CONF);
  }
}
