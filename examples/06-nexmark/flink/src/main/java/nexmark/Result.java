package nexmark;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

/** The final result of a changelog, as a multiset of rows in the format of the example's expected.txt. */
final class Result {
  private static final Map<String, Integer> rows = new HashMap<>();
  private static long changes;

  static synchronized void apply(Row row) {
    boolean added = row.getKind() == RowKind.INSERT || row.getKind() == RowKind.UPDATE_AFTER;
    // With several tasks, a retraction can overtake its row, so a count can be temporarily negative.
    rows.merge(text(row), added ? 1 : -1, (a, b) -> a + b == 0 ? null : a + b);
    changes++;
  }

  static synchronized String summary() {
    long count = 0;
    long sum = 0;
    for (Map.Entry<String, Integer> row : rows.entrySet()) {
      if (row.getValue() < 0) {
        throw new IllegalStateException("retracted but never added: " + row.getKey());
      }
      count += row.getValue();
      sum += row.getValue() * fnv1a(row.getKey());
    }
    return String.format("%9d %016x (%d changes)", count, sum, changes);
  }

  static synchronized void write(Path file) throws IOException {
    List<String> lines = new ArrayList<>();
    rows.forEach((row, count) -> lines.addAll(Collections.nCopies(count, row)));
    Collections.sort(lines);
    Files.write(file, lines);
  }

  static String text(Row row) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < row.getArity(); i++) {
      text.append(i == 0 ? "" : "|").append(column(row.getField(i)));
    }
    return text.toString();
  }

  private static Object column(Object value) {
    if (value == null) {
      return "\\N";
    }
    if (value instanceof LocalDateTime time) {
      return time.toInstant(ZoneOffset.UTC).toEpochMilli();
    }
    return value instanceof BigDecimal decimal ? decimal.toPlainString() : value;
  }

  private static long fnv1a(String text) {
    long hash = 0xcbf29ce484222325L;
    for (byte b : text.getBytes(StandardCharsets.UTF_8)) {
      hash = (hash ^ (b & 0xff)) * 0x100000001b3L;
    }
    return hash;
  }

  private Result() {}
}
