package hdfsd.junit;

import com.google.gson.annotations.SerializedName;
import java.util.Map;

/** The fields of {@code hdfsd cluster up --json} that this module uses. */
final class Description {
  String url;
  Map<String, String> settings;
  Map<String, String> env;
  String superuser;
  /** This field is null unless the cluster is secure. */
  Security security;

  static final class Security {
    @SerializedName("krb5_conf")
    String krb5Conf;

    Map<String, User> users;
  }

  static final class User {
    String principal;
    String keytab;
  }
}
