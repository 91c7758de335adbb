package state;

import java.util.concurrent.atomic.AtomicLong;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

/**
 * Runs a query over the table {@code numbers} on an embedded Flink cluster.
 *
 * <p>The arguments are the number of records, a script that ends with a query of one BIGINT column,
 * and options of the form KEY=VALUE. The program prints "read N" as it progresses, and finally
 * "result COUNT/SUM". It computes these totals without keyed state, so they cost Flink no lookups.
 */
public class Main {
  private static final int PROGRESS_INTERVAL = 1000;
  private static final AtomicLong COUNT = new AtomicLong();
  private static final AtomicLong SUM = new AtomicLong();

  public static void main(String[] args) throws Exception {
    Configuration options = new Configuration();
    for (int i = 2; i < args.length; i++) {
      String[] option = args[i].split("=", 2);
      options.setString(option[0], option[1]);
    }
    StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(options);
    StreamTableEnvironment tables = StreamTableEnvironment.create(env);
    DataStream<Row> numbers =
        env.fromSequence(0, Long.parseLong(args[0]) - 1)
            .map(Main::read, Types.ROW_NAMED(new String[] {"n"}, Types.LONG));
    tables.createTemporaryView(
        "numbers",
        numbers,
        Schema.newBuilder()
            .columnByExpression("ts", "TO_TIMESTAMP_LTZ(n, 3)")
            .watermark("ts", "ts")
            .build());
    String[] statements = args[1].split(";\n");
    for (int i = 0; i < statements.length - 1; i++) {
      tables.executeSql(statements[i]);
    }
    tables
        .toChangelogStream(tables.sqlQuery(statements[statements.length - 1]))
        .map(Main::add)
        .sinkTo(new DiscardingSink<>());
    env.execute();
    System.out.println("result " + COUNT + "/" + SUM);
    System.exit(0);
  }

  private static Row read(long n) {
    if (n % PROGRESS_INTERVAL == 0) {
      System.out.println("read " + n);
    }
    return Row.of(n);
  }

  private static long add(Row change) {
    RowKind kind = change.getKind();
    long sign = kind == RowKind.INSERT || kind == RowKind.UPDATE_AFTER ? 1 : -1;
    COUNT.addAndGet(sign);
    return SUM.addAndGet(sign * change.<Long>getFieldAs(0));
  }
}
