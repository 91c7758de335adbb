package weir;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** An input of a {@link Flow}. */
public final class Source {
    private final Class<?> row; // null if the columns are given explicitly
    private final Map<String, Object> members = new LinkedHashMap<>();

    private Source(String topic, Class<?> row, String columns) {
        this.row = row;
        members.put("topic", topic);
        members.put("format", "json");
        members.put("columns", columns);
    }

    /** Reads JSON records from a topic, with the columns of a function's row class. */
    public static Source of(String topic, Class<?> row) {
        return new Source(topic, row, "");
    }

    /** Reads JSON records from a topic, with columns as in a pipeline file: {@code "user:utf8,at:timestamp"}. */
    public static Source of(String topic, String columns) {
        return new Source(topic, null, columns);
    }

    /** Sets the format, with the same names as in pipeline files. */
    public Source format(String name) {
        members.put("format", name);
        return this;
    }

    /** Sets the event-time column and the watermark delay. */
    public Source eventTime(String column, Duration lateness) {
        members.put("event_time", Flow.members("column", column, "lateness", lateness.toMillis() + "ms"));
        return this;
    }

    Map<String, Object> written(Flow.Columns columns) {
        if (row != null) {
            members.put("columns", columns.of(row));
        }
        return members;
    }
}
