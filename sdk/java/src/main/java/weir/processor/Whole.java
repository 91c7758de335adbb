package weir.processor;

import java.util.List;

/**
 * A whole column: an array in a record.
 *
 * @param name the record's component
 * @param column its name in schemas
 * @param java the Java type of its elements
 * @param is the column type of its elements
 */
record Whole(String name, String column, String java, Column is) {
    static String columns(List<Whole> all) {
        return String.join(",", all.stream().map(w -> Text.name(w.column) + ":" + w.is.type()).toList());
    }

    private boolean isFast() {
        return "i64".equals(is.direct()) || "f64".equals(is.direct());
    }

    /** The statements that make the array of the rows from {@code from} on. */
    String take(String to, int node) {
        if (isFast()) {
            return "        " + java + "[] " + to + " = in." + is.direct() + "s(" + node + ", from, n);\n";
        }
        int bracket = java.indexOf('['); // of an array of arrays the first is the longer one
        String made = bracket < 0 ? java + "[n]" : java.substring(0, bracket) + "[n]" + java.substring(bracket);
        return "        " + java + "[] " + to + " = new " + made + ";\n" + type("t" + to) + "        for (int i = 0; i < n; i++) {\n            " + to
                + "[i] = " + (is.direct() == null ? "t" + to + ".read(in, " + node + ", from + i)" : is.read(node, "from + i")) + ";\n        }\n";
    }

    private String type(String local) {
        return is.direct() != null ? "" : "        weir.runtime.Type<" + Text.boxed(java) + "> " + local + " = " + is.of() + ";\n";
    }

    /** The statements that append the array to the output. */
    String give(String from, int node) {
        String array = from + "." + name + "()";
        String sized = "        sized(n, " + Text.quote(column) + ", " + array + ".length);\n";
        if (isFast()) {
            return sized + "        o_out.columns." + is.direct() + "s(" + node + ", " + array + ");\n";
        }
        String local = "w_" + name;
        return sized + type(local) + "        for (" + java + " v : " + array + ") {\n            "
                + (is.direct() == null ? local + ".write(o_out.columns, " + node + ", v)" : is.write(node, "v")) + ";\n        }\n";
    }
}
