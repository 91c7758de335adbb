package weir.processor;

import java.util.List;
import java.util.Locale;

/**
 * An input or an output.
 *
 * @param shape the expression of its rows' shape, or null if generated code accesses its columns directly
 * @param java the class of its rows
 * @param key the key columns
 * @param types the types of the key columns
 * @param broadcast whether it is a broadcast input
 */
record Port(String name, String shape, String java, String columns, List<String> key, List<Column> types, boolean broadcast) {
    private static final String LETTER = "weir.runtime.Letter.";

    static Port of(String name, Shape rows) {
        return new Port(name, rows.constant(), rows.java(), rows.columns(), List.of(), List.of(), false);
    }

    static Port bare(String name, String columns) {
        return new Port(name, null, "Object", columns, List.of(), List.of(), false);
    }

    /** Returns an input or output of a stateful function. */
    static Port letters(String name, String rows, String columns) {
        return new Port(name, LETTER + rows.toUpperCase(Locale.ROOT), LETTER + rows, columns, List.of(), List.of(), false);
    }

    Port keyed(List<String> columns, List<Column> are) {
        return new Port(name, shape, java, this.columns, columns, are, false);
    }

    Port known() {
        return new Port(name, shape, java, columns, key, types, true);
    }

    boolean isNested() {
        return columns.contains(":list<") || columns.contains(":map<") || columns.contains(":struct<");
    }
}
