package nexmark;

import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.connector.source.LookupTableSource;
import org.apache.flink.table.connector.source.lookup.LookupFunctionProvider;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.factories.DynamicTableFactory;
import org.apache.flink.table.factories.DynamicTableSourceFactory;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.LookupFunction;

/** The lookup table of q13: the integers below 10,000 and their strings. Every task holds it in memory. */
public final class Side implements DynamicTableSourceFactory, LookupTableSource {
  static final String TABLE =
      "CREATE TEMPORARY TABLE side (key BIGINT, `value` STRING) WITH ('connector' = 'side')";

  @Override
  public String factoryIdentifier() {
    return "side";
  }

  @Override
  public Set<ConfigOption<?>> requiredOptions() {
    return Set.of();
  }

  @Override
  public Set<ConfigOption<?>> optionalOptions() {
    return Set.of();
  }

  @Override
  public DynamicTableSource createDynamicTableSource(DynamicTableFactory.Context context) {
    return this;
  }

  @Override
  public LookupRuntimeProvider getLookupRuntimeProvider(LookupContext context) {
    return LookupFunctionProvider.of(new Numbers());
  }

  @Override
  public DynamicTableSource copy() {
    return this;
  }

  @Override
  public String asSummaryString() {
    return "side";
  }

  /** Flink's generated code calls it, so it is public. */
  public static final class Numbers extends LookupFunction {
    private transient List<List<RowData>> rows;

    @Override
    public void open(FunctionContext context) {
      rows = LongStream.range(0, 10_000)
          .mapToObj(n -> List.<RowData>of(GenericRowData.of(n, StringData.fromString(Long.toString(n)))))
          .toList();
    }

    @Override
    public Collection<RowData> lookup(RowData key) {
      long n = key.getLong(0);
      return n < 0 || n >= rows.size() ? List.of() : rows.get((int) n);
    }
  }
}
