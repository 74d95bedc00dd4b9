import java.util.List;
import org.apache.hadoop.net.DNSToSwitchMapping;

/**
 * A topology for DataNodes that share one IP address: the last digit of a host's name decides its
 * rack. Hadoop's own mappings look up only the address.
 */
public class RacksByName implements DNSToSwitchMapping {
  public List<String> resolve(List<String> names) {
    return names.stream().map(name -> "/dc/rack" + name.charAt(name.length() - 1) % 3).toList();
  }

  public void reloadCachedMappings() {}

  public void reloadCachedMappings(List<String> names) {}
}
