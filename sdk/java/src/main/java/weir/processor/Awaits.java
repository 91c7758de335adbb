package weir.processor;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import javax.lang.model.element.Element;
import javax.lang.model.element.VariableElement;
import javax.lang.model.type.TypeMirror;
import weir.Name;

/** What the handlers of a function can await. The methods for parameters return the expression that a handler receives. */
final class Awaits {
    private static final int AWAIT_MINOR = 4;
    private static final int WORKFLOW_MINOR = 6;

    private final TreeSet<String> endpoints = new TreeSet<>();
    private final TreeSet<String> signals = new TreeSet<>();
    private final TreeSet<String> readOnly = new TreeSet<>();
    boolean workflow;

    String endpoint(VariableElement p) {
        Name own = p.getAnnotation(Name.class);
        String name = own == null ? p.getSimpleName().toString() : own.value();
        endpoints.add(name);
        return "journal().endpoint(" + Text.quote(name) + ")";
    }

    String steps(VariableElement p) {
        requireWorkflow(p);
        return "journal()";
    }

    String signal(VariableElement p, Model model) {
        requireWorkflow(p);
        TypeMirror message = Model.argument(p.asType(), 0, p);
        String java = model.java(message);
        signals.add(java.equals("java.lang.String") ? "io.weir/text" : java.equals("byte[]") ? "io.weir/bytes" : model.message(message, p).typename);
        return "journal().signal(" + java + ".class)";
    }

    void readOnly(Element handler, String typename) {
        requireWorkflow(handler);
        readOnly.add(typename);
    }

    private void requireWorkflow(Element at) {
        if (!workflow) {
            throw new Wrong(at, "it requires a function that is declared with @Workflow(\"...\")");
        }
    }

    /** Returns the lowest minor version of the ABI that supports it. */
    int minor() {
        return workflow ? WORKFLOW_MINOR : endpoints.isEmpty() ? 0 : AWAIT_MINOR;
    }

    /** Returns its members of the manifest. */
    List<String> members() {
        List<String> all = new ArrayList<>();
        if (!endpoints.isEmpty()) {
            all.add("\"endpoints\":" + Text.quoteAll(endpoints));
        }
        if (workflow) {
            all.add("\"workflow\":{\"signals\":" + Text.quoteAll(signals) + ",\"read_only\":" + Text.quoteAll(readOnly) + "}");
        }
        return all;
    }
}
