package weir.runtime;

import java.util.Map;
import weir.Flow;

/** The declarations that the processor found in a project. */
public abstract class Project {
    private Shape<?>[] messages;

    /** All functions. */
    public abstract Function[] functions();

    /** The classes of messages. */
    protected abstract Shape<?>[] messages();

    /** The name of the pipeline that the project declares, or an empty string. */
    protected String pipeline() {
        return "";
    }

    /** Declares that pipeline. */
    protected void declare(Flow flow) {}

    /** Returns the shape of a message class. */
    @SuppressWarnings("unchecked") // it is the shape of that class
    final <T> Shape<T> message(Class<T> of) {
        if (messages == null) {
            messages = messages();
        }
        for (Shape<?> s : messages) {
            if (s.type() == of) {
                return (Shape<T>) s;
            }
        }
        throw new IllegalArgumentException(of.getName() + " is not a message class: annotate it with @Message, or send a String or byte[]");
    }

    /** The pipeline in JSON, or an empty string. */
    final String graph() {
        if (pipeline().isEmpty()) {
            return "";
        }
        Flow flow = new Flow(this::columns);
        declare(flow);
        Map<String, Object> all = flow.written(pipeline());
        return Json.write(all);
    }

    private String columns(Class<?> row) {
        for (Function f : functions()) {
            for (Shape<?>[] ports : new Shape<?>[][] {f.inputs, f.outputs}) {
                for (Shape<?> s : ports) {
                    if (s != null && s.type() == row) {
                        return s.columns;
                    }
                }
            }
        }
        throw new IllegalArgumentException("no function reads or emits rows of " + row.getName() + ": specify its columns, as in Source.of(topic, \"id:int64\")");
    }
}
