import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import javax.management.StandardMBean;

/**
 * Serves the metrics of one Weir process as MBeans named weir:metric=NAME,LABEL="VALUE",... with the attribute Value.
 * WEIR_TOKEN contains the token, if the process requires one. The JVM's com.sun.management.jmxremote options enable
 * remote access.
 */
public final class JmxBridge {
  private static final int DEFAULT_INTERVAL_SECONDS = 15;
  private static final int TIMEOUT_MILLIS = 10_000;
  private static final int MAX_RESPONSE_BYTES = 64 << 20;
  private static final Pattern SAMPLE = Pattern.compile("(\\w+)(?:\\{(.*)\\})? (\\S+)", Pattern.DOTALL);

  /** The management interface of one series. */
  public interface Metric {
    double getValue();
  }

  private final MBeanServer server = ManagementFactory.getPlatformMBeanServer();
  private volatile Map<ObjectName, Double> values = Map.of();

  public static void main(String[] args) throws Exception {
    if (args.length < 1 || args.length > 2 || !args[0].matches("https?://.+") || args.length == 2 && !args[1].matches("[1-9]\\d{0,4}")) {
      System.err.println("usage: java JmxBridge.java http://HOST:7070/metrics [INTERVAL_SECONDS]");
      System.exit(2);
    }
    URL url = URI.create(args[0]).toURL();
    long seconds = args.length == 2 ? Long.parseLong(args[1]) : DEFAULT_INTERVAL_SECONDS;
    for (JmxBridge bridge = new JmxBridge(); ; Thread.sleep(seconds * 1000)) {
      Map<ObjectName, Double> next;
      try {
        next = parse(fetch(url) + "\nup 1");
      } catch (IOException | JMException | NumberFormatException e) {
        System.err.println("cannot read " + url + ": " + e);
        next = parse("up 0"); // outdated values would look like those of a healthy process
      }
      bridge.publish(next);
    }
  }

  private static String fetch(URL url) throws IOException {
    HttpURLConnection connection = (HttpURLConnection) url.openConnection();
    connection.setConnectTimeout(TIMEOUT_MILLIS);
    connection.setReadTimeout(TIMEOUT_MILLIS);
    connection.setInstanceFollowRedirects(false);
    connection.setRequestProperty("Accept", "text/plain");
    String token = System.getenv().getOrDefault("WEIR_TOKEN", "").strip();
    if (!token.isEmpty()) {
      connection.setRequestProperty("Authorization", "Bearer " + token);
    }
    try (InputStream in = connection.getInputStream()) {
      if (connection.getResponseCode() != HttpURLConnection.HTTP_OK) {
        throw new IOException("status " + connection.getResponseCode());
      }
      byte[] body = in.readNBytes(MAX_RESPONSE_BYTES + 1);
      if (body.length > MAX_RESPONSE_BYTES) {
        throw new IOException("the response exceeds " + MAX_RESPONSE_BYTES + " bytes");
      }
      return new String(body, StandardCharsets.UTF_8);
    } finally {
      connection.disconnect();
    }
  }

  private static Map<ObjectName, Double> parse(String text) throws IOException, JMException {
    Map<ObjectName, Double> samples = new HashMap<>();
    for (String line : text.split("\n")) {
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      Matcher sample = SAMPLE.matcher(line);
      if (!sample.matches()) {
        throw new IOException("the response is not in the Prometheus text format; the URL must end in /metrics");
      }
      // Prometheus quotes values as JMX does, except for JMX's wildcards.
      String labels = sample.group(2) == null ? "" : "," + sample.group(2).replace("*", "\\*").replace("?", "\\?");
      samples.put(new ObjectName("weir:metric=" + sample.group(1) + labels), Double.valueOf(sample.group(3).replace("Inf", "Infinity")));
    }
    return samples;
  }

  private void publish(Map<ObjectName, Double> next) throws JMException {
    for (ObjectName name : values.keySet()) {
      if (!next.containsKey(name) && server.isRegistered(name)) {
        server.unregisterMBean(name);
      }
    }
    values = next;
    for (ObjectName name : next.keySet()) {
      if (!server.isRegistered(name)) {
        Metric metric = () -> values.getOrDefault(name, Double.NaN);
        server.registerMBean(new StandardMBean(metric, Metric.class), name);
      }
    }
  }
}
