import java.io.IOException;
import java.net.URI;
import java.util.Arrays;
import javax.servlet.http.HttpServlet;
import javax.servlet.http.HttpServletRequest;
import javax.servlet.http.HttpServletResponse;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.http.HttpServer2;
import org.apache.hadoop.security.GroupMappingServiceProvider;
import org.apache.hadoop.security.alias.CredentialShell;
import org.apache.hadoop.util.ReflectionUtils;
import org.apache.hadoop.util.ToolRunner;

/** Hadoop's side of tests/interop/security/test_directory.py. */
public class DirectoryAnswers {
  public static void main(String[] words) throws Exception {
    String[] rest = Arrays.copyOfRange(words, 1, words.length);
    System.setOut(new java.io.PrintStream(System.out, true, "UTF-8"));
    switch (words[0]) {
      case "groups" -> printGroups(rest);
      case "credential" -> runCredentialCommands();
      default -> serve(rest);
    }
  }

  private static String[] lines() throws IOException {
    return new String(System.in.readAllBytes(), "UTF-8").split("\n");
  }

  private static Configuration configuration(String file) {
    Configuration conf = new Configuration();
    conf.addResource(new Path(file));
    return conf;
  }

  /** Prints a line with the groups of each user on standard input, for each site file. */
  private static void printGroups(String[] files) throws IOException {
    String[] users = lines();
    for (String file : files) {
      Configuration conf = configuration(file);
      Class<?> named = conf.getClass("hadoop.security.group.mapping", null);
      var mapping = (GroupMappingServiceProvider) ReflectionUtils.newInstance(named, conf);
      for (String user : users) {
        System.out.println(String.join("\t", mapping.getGroupsSet(user)));
      }
    }
  }

  /** Runs `hadoop credential` with the words of each line, which are separated by tabs. */
  private static void runCredentialCommands() throws Exception {
    for (String line : lines()) {
      CredentialShell shell = new CredentialShell();
      shell.setPasswordReader(new CredentialShell.PasswordReader());
      System.out.println("exit " + ToolRunner.run(new Configuration(), shell, line.split("\t")));
    }
  }

  /** Serves the caller's name at /user. The arguments are pairs of a site file and a URL. */
  private static void serve(String[] pairs) throws Exception {
    for (int index = 0; index < pairs.length; index += 2) {
      HttpServer2 server =
          new HttpServer2.Builder()
              .setName("hdfs")
              .setConf(configuration(pairs[index]))
              .addEndpoint(new URI(pairs[index + 1]))
              .build();
      server.addServlet("user", "/user", UserPage.class);
      server.start();
    }
    System.out.println("serving");
    Thread.currentThread().join();
  }

  public static class UserPage extends HttpServlet {
    @Override
    protected void doGet(HttpServletRequest request, HttpServletResponse response)
        throws IOException {
      response.getOutputStream().write(request.getRemoteUser().getBytes("UTF-8"));
    }
  }
}
