package weir;

import java.util.LinkedHashMap;
import java.util.Map;

/** An output of a {@link Flow}. */
public final class Sink {
    private final Map<String, Object> members = new LinkedHashMap<>();

    private Sink(String topic) {
        members.put("topic", topic);
        members.put("format", "json");
        members.put("guarantee", "exactly_once");
    }

    /** Writes JSON records to a topic, exactly once. */
    public static Sink to(String topic) {
        return new Sink(topic);
    }

    /** Sets the format, with the same names as in pipeline files. */
    public Sink format(String name) {
        members.put("format", name);
        return this;
    }

    /** Sets the column that is the record key. */
    public Sink key(String column) {
        members.put("key", column);
        return this;
    }

    /** Writes rows immediately. Some may be duplicated after a crash. */
    public Sink atLeastOnce() {
        members.put("guarantee", "at_least_once");
        return this;
    }

    Map<String, Object> written(String from) {
        members.put("input", from);
        return members;
    }
}
