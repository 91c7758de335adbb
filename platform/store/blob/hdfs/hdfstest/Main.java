import java.io.File;
import java.io.FileOutputStream;
import java.io.OutputStream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.yarn.conf.YarnConfiguration;
import org.apache.hadoop.yarn.server.MiniYARNCluster;

/**
 * Runs a NameNode and a DataNode. The arguments are a directory, the NameNode's port and, to also run a ResourceManager
 * and NodeManagers, the liveness timeout of application masters in milliseconds and the number of NodeManagers. With
 * "degraded" instead, it starts three DataNodes and stops one. The variable HDFSTEST_KEYTAB enables Kerberos.
 */
public class Main {
  private static final String KEYTAB = System.getenv("HDFSTEST_KEYTAB");

  public static void main(String[] args) throws Exception {
    Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> {
      e.printStackTrace();
      System.exit(1);
    });
    Configuration conf = new Configuration();
    conf.setLong("dfs.blocksize", 1 << 20);
    boolean degraded = args.length > 2 && args[2].equals("degraded");
    int dataNodes = degraded ? 3 : 1;
    conf.setInt("dfs.replication", dataNodes);
    if (KEYTAB != null) {
      System.setProperty("java.security.krb5.conf", System.getenv("KRB5_CONFIG"));
      enableKerberos(conf);
      UserGroupInformation.setConfiguration(conf);
    }
    MiniDFSCluster cluster =
        new MiniDFSCluster.Builder(conf, new File(args[0], "dfs")).nameNodePort(Integer.parseInt(args[1])).numDataNodes(dataNodes).build();
    cluster.waitActive();
    if (KEYTAB != null) {
      for (String user : new String[] {"admin", "tenant"}) {
        cluster.getFileSystem().mkdirs(new Path("/user/" + user));
        cluster.getFileSystem().setOwner(new Path("/user/" + user), user, user);
      }
    }
    if (degraded) {
      cluster.stopDataNode(0);
    } else if (args.length > 2) {
      startYarn(new YarnConfiguration(conf), args[0], args[2], Integer.parseInt(args[3]));
    }
    new File(args[0], "ready").createNewFile();
    Thread.currentThread().join();
  }

  private static void enableKerberos(Configuration conf) {
    conf.set("hadoop.security.authentication", "kerberos");
    conf.setInt("hadoop.kerberos.min.seconds.before.relogin", 1);
    conf.set("hadoop.proxyuser.admin.users", "admin");
    conf.set("hadoop.proxyuser.admin.hosts", "127.0.0.1");
    conf.set("hadoop.rpc.protection", "privacy");
    conf.set("dfs.data.transfer.protection", "privacy");
    conf.setBoolean("dfs.block.access.token.enable", true);
    conf.setBoolean("ignore.secure.ports.for.testing", true); // otherwise, DataNodes require HTTPS
    for (String name : new String[] {"dfs.namenode.kerberos", "dfs.datanode.kerberos", "yarn.resourcemanager", "yarn.nodemanager"}) {
      conf.set(name + ".principal", "hadoop/localhost@WEIR.TEST");
    }
    conf.set("dfs.web.authentication.kerberos.principal", "HTTP/localhost@WEIR.TEST");
    for (String name : new String[] {"dfs.namenode.keytab.file", "dfs.datanode.keytab.file", YarnConfiguration.RM_KEYTAB, YarnConfiguration.NM_KEYTAB}) {
      conf.set(name, KEYTAB);
    }
  }

  private static void startYarn(YarnConfiguration conf, String dir, String livenessMillis, int nodes) throws Exception {
    System.setProperty("test.build.data", dir);
    conf.set(YarnConfiguration.RM_AM_EXPIRY_INTERVAL_MS, livenessMillis);
    conf.setInt(YarnConfiguration.RM_NM_HEARTBEAT_INTERVAL_MS, 200);
    conf.setBoolean(YarnConfiguration.NM_DISK_HEALTH_CHECK_ENABLE, false);
    // The check at startup runs anyway, and by default rejects a disk that is 90% full.
    conf.setFloat(YarnConfiguration.NM_MAX_PER_DISK_UTILIZATION_PERCENTAGE, 100);
    conf.set(YarnConfiguration.RM_HOSTNAME, "localhost");
    conf.set(YarnConfiguration.RM_BIND_HOST, "127.0.0.1");
    conf.set(YarnConfiguration.NM_BIND_HOST, "127.0.0.1");
    conf.set("yarn.scheduler.capacity.root.queues", "default");
    conf.setInt("yarn.scheduler.capacity.root.default.capacity", 100);
    conf.setBoolean(YarnConfiguration.RM_SCHEDULER_INCLUDE_PORT_IN_NODE_NAME, nodes > 1); // they share a host
    MiniYARNCluster yarn = new MiniYARNCluster("yarn", nodes, 1, 1);
    yarn.init(conf);
    yarn.start();
    Configuration client = new Configuration(false);
    if (KEYTAB != null) {
      enableKerberos(client);
    }
    for (String name : new String[] {"fs.defaultFS", YarnConfiguration.RM_ADDRESS, YarnConfiguration.RM_SCHEDULER_ADDRESS,
        YarnConfiguration.RM_SCHEDULER_INCLUDE_PORT_IN_NODE_NAME}) {
      client.set(name, yarn.getConfig().get(name));
    }
    try (OutputStream out = new FileOutputStream(new File(dir, "core-site.xml"))) {
      client.writeXml(out);
    }
    java.nio.file.Files.copy(new File(dir, "core-site.xml").toPath(), new File(dir, "yarn-site.xml").toPath());
    java.nio.file.Files.copy(new File(dir, "core-site.xml").toPath(), new File(dir, "hdfs-site.xml").toPath());
  }
}
