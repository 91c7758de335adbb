package nexmark;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.TableConfig;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.data.RowData;

/** Runs one query in this JVM, to measure it or to print its result. See run.sh for the usage. */
public final class Main {
  private static final Path SCRATCH = Path.of(System.getProperty("java.io.tmpdir"));
  static final Path CHECKPOINTS = SCRATCH.resolve("checkpoints");

  /** The query follows Weir's table definitions, which are replaced by views here. */
  private static final Pattern QUERY = Pattern.compile("(?m)^(SELECT|WITH)\\s[^;]*");

  private static final String[] VIEWS = {
    "CREATE TEMPORARY VIEW person AS SELECT e.person.id, e.person.name, e.person.emailAddress, e.person.creditCard,"
        + " e.person.city, e.person.state, `dateTime`, e.person.extra FROM events AS e WHERE event_type = 0",
    "CREATE TEMPORARY VIEW auction AS SELECT e.auction.id, e.auction.itemName, e.auction.description,"
        + " e.auction.initialBid, e.auction.reserve, `dateTime`, e.auction.expires, e.auction.seller,"
        + " e.auction.category, e.auction.extra FROM events AS e WHERE event_type = 1",
    "CREATE TEMPORARY VIEW bid AS SELECT e.bid.auction, e.bid.bidder, e.bid.price, e.bid.channel, e.bid.url,"
        + " `dateTime`, e.bid.extra, PROCTIME() AS `time` FROM events AS e WHERE event_type = 2",
    Side.TABLE,
  };

  private final String query;
  private final long events;
  private final StreamExecutionEnvironment env;

  private Main(String query, long events, int parallelism, String state) {
    this.query = query;
    this.events = events;
    this.env = StreamExecutionEnvironment.createLocalEnvironment(parallelism, settings(state));
  }

  public static void main(String[] args) throws Exception {
    Main main = new Main(args[0], Long.parseLong(args[1]), Integer.parseInt(args[2]), args[3]);
    if (args[4].equals("result")) {
      main.collect();
      System.out.printf("%s %s%n", args[0], Result.summary());
    } else {
      Meter meter = new Meter(main.events, number("WARMUP_CPU_S"), number("SPAN_CPU_S"));
      Thread sampling = new Thread(meter, "meter");
      sampling.setDaemon(true);
      sampling.start();
      main.discard();
      meter.print();
    }
    System.exit(0);
  }

  private static Configuration settings(String state) {
    Configuration settings = new Configuration();
    settings.setString("state.backend.type", state.equals("disk") ? "rocksdb" : "hashmap");
    settings.setString("execution.checkpointing.dir", CHECKPOINTS.toUri().toString());
    settings.setString("execution.checkpointing.interval", System.getProperty("checkpoint"));
    settings.setString("execution.checkpointing.mode", "EXACTLY_ONCE");
    settings.setString("execution.checkpointing.incremental", "true");
    settings.setString("io.tmp.dirs", SCRATCH.toString());
    // RocksDB's caches and the buffers of windowed aggregates share it.
    settings.setString("taskmanager.memory.managed.size", "2gb");
    settings.setString("pipeline.object-reuse", "true");
    settings.setString("restart-strategy.type", "none");
    return settings;
  }

  private void discard() throws Exception {
    if (query.equals("generator")) {
      // No query: this measures the cost of generating the events.
      EventSource.of(env, events).sinkTo(new DiscardingSink<>());
      env.execute(query);
      return;
    }
    tables().sqlQuery(text()).insertInto(TableDescriptor.forConnector("blackhole").build()).execute().await();
  }

  private void collect() throws Exception {
    StreamTableEnvironment tables = tables();
    tables.toChangelogStream(tables.sqlQuery(text()))
        .map(row -> {
          Result.apply(row);
          return 0;
        })
        .sinkTo(new DiscardingSink<>());
    env.execute(query);
  }

  private StreamTableEnvironment tables() {
    StreamTableEnvironment tables = StreamTableEnvironment.create(env);
    TableConfig config = tables.getConfig();
    config.set("table.local-time-zone", "UTC");
    // The settings of Flink's published Nexmark suite.
    config.set("table.exec.mini-batch.enabled", "true");
    config.set("table.exec.mini-batch.allow-latency", "2 s");
    config.set("table.exec.mini-batch.size", "50000");
    config.set("table.optimizer.distinct-agg.split.enabled", "true");
    DataStream<RowData> source = EventSource.of(env, events);
    tables.createTemporaryView("events", source,
        Schema.newBuilder().watermark("dateTime", "`dateTime` - INTERVAL '4' SECOND").build());
    for (String view : VIEWS) {
      tables.executeSql(view);
    }
    return tables;
  }

  private String text() throws IOException {
    Path file = Path.of(System.getProperty("queries"), query + ".sql");
    Matcher found = QUERY.matcher(Files.readString(file));
    if (!found.find()) {
      throw new IllegalArgumentException("no query in " + file);
    }
    return found.group();
  }

  private static double number(String variable) {
    String value = System.getenv(variable);
    return value == null || value.isEmpty() ? 0 : Double.parseDouble(value);
  }
}
