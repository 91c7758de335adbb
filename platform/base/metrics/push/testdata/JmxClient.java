import java.util.TreeSet;
import javax.management.InstanceNotFoundException;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** Keeps printing all of Weir's MBeans at the address in its argument, on one line each time. */
public class JmxClient {
  public static void main(String[] args) throws Exception {
    JMXServiceURL url = new JMXServiceURL("service:jmx:rmi:///jndi/rmi://" + args[0] + "/jmxrmi");
    for (MBeanServerConnection server = JMXConnectorFactory.connect(url).getMBeanServerConnection(); ; Thread.sleep(100)) {
      TreeSet<String> beans = new TreeSet<>();
      for (ObjectName name : server.queryNames(new ObjectName("weir:*"), null)) {
        try {
          beans.add(name.getCanonicalName() + " " + server.getAttribute(name, "Value"));
        } catch (InstanceNotFoundException e) {
          beans.add("removed during the query");
        }
      }
      System.out.println(String.join("; ", beans));
    }
  }
}
