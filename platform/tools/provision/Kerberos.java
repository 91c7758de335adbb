import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.PrivilegedExceptionAction;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.io.DataOutputBuffer;
import org.apache.hadoop.security.Credentials;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.security.authorize.AuthorizationException;
import org.apache.hadoop.security.token.Token;
import org.apache.hadoop.yarn.api.records.ApplicationId;
import org.apache.hadoop.yarn.client.api.YarnClient;

/** Authenticates the application master, if Hadoop's configuration enables Kerberos. */
final class Kerberos {
  private static UserGroupInformation proxy; // Hadoop opens a connection per instance

  private Kerberos() {}

  /** Logs in with the keytab. Without a keytab, Hadoop uses the ticket cache. */
  static void logIn(Configuration conf) throws IOException {
    UserGroupInformation.setConfiguration(conf);
    String keytab = System.getProperty("weir.keytab");
    if (keytab != null) {
      UserGroupInformation.loginUserFromKeytab(System.getProperty("weir.principal"), keytab);
    }
  }

  /**
   * Returns the token of an unmanaged application master, or null until the application is accepted. The ResourceManager
   * reports it only to a caller whose full name equals the owner's short name, so a principal must act as its own proxy.
   */
  static Token<?> masterToken(YarnClient yarn, ApplicationId id) throws Exception {
    if (!UserGroupInformation.isSecurityEnabled()) {
      return yarn.getAMRMToken(id);
    }
    renew();
    UserGroupInformation login = UserGroupInformation.getLoginUser();
    String user = login.getShortUserName();
    if (proxy == null) {
      proxy = UserGroupInformation.createProxyUser(user, login);
    }
    return proxy.doAs((PrivilegedExceptionAction<Token<?>>) () -> {
      try (YarnClient client = YarnClient.createYarnClient()) {
        client.init(yarn.getConfig());
        client.start();
        return client.getAMRMToken(id);
      } catch (AuthorizationException e) {
        throw new IOException(String.format(
            "%s; on the ResourceManager, set hadoop.proxyuser.%2$s.users to %2$s, and hadoop.proxyuser.%2$s.hosts to this host", e.getMessage(), user), e);
      }
    });
  }

  /** Replaces a ticket that is about to expire. Heartbeats use YARN's own tokens, so they do not depend on the KDC. */
  static void renew() throws IOException {
    UserGroupInformation.getLoginUser().checkTGTAndReloginFromKeytab();
  }

  /**
   * Returns the delegation tokens with which a NodeManager downloads the files of a container. Each container receives new
   * tokens, so the application can outlast their maximum lifetime.
   */
  static synchronized ByteBuffer containerTokens(Configuration conf) throws IOException {
    if (!UserGroupInformation.isSecurityEnabled()) {
      return null;
    }
    renew();
    Credentials tokens = new Credentials();
    FileSystem.get(conf).addDelegationTokens(UserGroupInformation.getLoginUser().getShortUserName(), tokens);
    DataOutputBuffer out = new DataOutputBuffer();
    tokens.writeTokenStorageToStream(out);
    return ByteBuffer.wrap(out.getData(), 0, out.getLength());
  }
}
