import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Decides which nodes receive no more containers because workers fail on them. It is not thread-safe. */
final class NodeExclusion {
  private static final int MAX_FAILURES = 3;
  private static final long EXPIRY_NANOS = TimeUnit.MINUTES.toNanos(30);

  private static final class Failures {
    int count;
    long last;
  }

  /** By node name. The iteration order is that of the last failures. */
  private final Map<String, Failures> failures = new LinkedHashMap<>(16, 0.75f, true);

  void addFailure(String node, long nanos) {
    Failures f = failures.computeIfAbsent(node, name -> new Failures());
    f.count++;
    f.last = nanos;
  }

  /**
   * Returns the nodes to exclude. They are at most half of the cluster, because a cause that affects every node must not
   * prevent further attempts. If more nodes qualify, those that failed last are excluded, so the others are tried again.
   */
  Set<String> excluded(int clusterNodes, long nanos) {
    failures.values().removeIf(f -> nanos - f.last > EXPIRY_NANOS);
    List<String> nodes = new ArrayList<>();
    failures.forEach((node, f) -> {
      if (f.count >= MAX_FAILURES) {
        nodes.add(node);
      }
    });
    return new HashSet<>(nodes.subList(Math.max(0, nodes.size() - clusterNodes / 2), nodes.size()));
  }
}
