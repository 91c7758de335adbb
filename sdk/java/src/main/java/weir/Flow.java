package weir;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Declares a pipeline in Java instead of in a pipeline file.
 *
 * <pre>{@code
 * @Pipeline
 * static void visits(Flow flow) {
 *     var visits = flow.source("visits", Source.of("visits", Visit.class));
 *     var counts = flow.apply("count", visits);
 *     flow.sink("counts", counts, Sink.to("counts").key("user"));
 * }
 * }</pre>
 */
public final class Flow {
    /** Provides the columns of a row class. */
    public interface Columns {
        String of(Class<?> row);
    }

    /** A source or an output of an operator. */
    public static final class Stream {
        private final String from;
        private final boolean broadcast;

        private Stream(String from, boolean broadcast) {
            this.from = from;
            this.broadcast = broadcast;
        }

        /** Returns a side output of the operator. */
        public Stream side(String output) {
            return new Stream(from + "." + output, false);
        }

        /** Marks the stream as a broadcast input, for readers of the pipeline. */
        public Stream broadcast() {
            return new Stream(from, true);
        }

        private Object written() {
            return broadcast ? members("from", from, "broadcast", true) : from;
        }
    }

    /** Two members, in their order: a manifest is the same every time. */
    static Map<String, Object> members(String first, Object value, String second, Object other) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put(first, value);
        all.put(second, other);
        return all;
    }

    private final Columns columns;
    private final Map<String, Object> sources = new LinkedHashMap<>();
    private final Map<String, Object> operators = new LinkedHashMap<>();
    private final Map<String, Object> sinks = new LinkedHashMap<>();
    private long parallelism;

    /** Creates an empty flow. The generated module code calls this. */
    public Flow(Columns columns) {
        this.columns = columns;
    }

    /** Sets the number of tasks per stage. */
    public void parallelism(int tasks) {
        parallelism = tasks;
    }

    /** Adds a source. */
    public Stream source(String name, Source source) {
        sources.put(name, source.written(columns));
        return new Stream(name, false);
    }

    /** Runs a function of the module on streams, in the order of its inputs. The operator has the function's name. */
    public Stream apply(String function, Stream... inputs) {
        return apply(function, function, null, inputs);
    }

    /**
     * Runs a function as a named operator. The configuration consists of maps, lists, strings and numbers, or is
     * null.
     */
    public Stream apply(String name, String function, Map<String, ?> config, Stream... inputs) {
        return add(name, "function", function, config, inputs);
    }

    /** Adds a native operator, such as {@code project} or {@code window}, with its configuration. */
    public Stream operator(String name, String kind, Map<String, ?> config, Stream... inputs) {
        return add(name, "kind", kind, config, inputs);
    }

    private Stream add(String name, String what, String of, Map<String, ?> config, Stream... inputs) {
        Map<String, Object> operator = new LinkedHashMap<>();
        operator.put(what, of);
        List<Object> all = new ArrayList<>();
        for (Stream s : inputs) {
            all.add(s.written());
        }
        operator.put("inputs", all);
        if (config != null) {
            operator.put("config", config);
        }
        operators.put(name, operator);
        return new Stream(name, false);
    }

    /** Adds a sink. */
    public void sink(String name, Stream from, Sink sink) {
        sinks.put(name, sink.written(from.from));
    }

    /** Returns the fields of the equivalent pipeline file. */
    public Map<String, Object> written(String name) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("pipeline", name);
        if (parallelism > 0) {
            all.put("parallelism", parallelism);
        }
        all.put("sources", sources);
        all.put("operators", operators);
        all.put("sinks", sinks);
        return all;
    }
}
