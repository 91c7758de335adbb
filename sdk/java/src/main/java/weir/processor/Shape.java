package weir.processor;

import java.util.ArrayList;
import java.util.List;
import javax.lang.model.element.TypeElement;

/** A record, or another class with fields, and the code that reads and writes it. */
final class Shape {
    /**
     * A field.
     *
     * @param column its name in schemas
     * @param java its Java type
     * @param get the expression of its value in v
     * @param set the statement that sets it in v, with %s for the value; null if the constructor takes it
     */
    record Member(String column, String java, Column is, String get, String set) {}

    final TypeElement of;
    final String packageName;
    final String name; // of the generated class
    final List<Member> members = new ArrayList<>();
    String typename; // the message type name, or null if it is not a message

    Shape(TypeElement of, String packageName, String flat) {
        this.of = of;
        this.packageName = packageName;
        name = flat + "Shape";
    }

    String java() {
        return of.getQualifiedName().toString();
    }

    String constant() {
        return packageName + "." + name + ".SHAPE";
    }

    int nodes() {
        return members.stream().mapToInt(m -> m.is().nodes()).sum();
    }

    String columns() {
        return String.join(",", members.stream().map(m -> Text.name(m.column()) + ":" + m.is().type()).toList());
    }

    /** Returns the fields in the manifest's syntax for state, with their positions as IDs. */
    String stored() {
        List<String> all = new ArrayList<>();
        for (int i = 0; i < members.size(); i++) {
            all.add(i + 1 + ":" + Text.name(members.get(i).column()) + ":" + members.get(i).is().type());
        }
        return String.join(",", all);
    }

    /** Writes the class. */
    String source(boolean json) {
        StringBuilder fields = new StringBuilder();
        StringBuilder write = new StringBuilder();
        StringBuilder put = new StringBuilder();
        StringBuilder take = new StringBuilder();
        StringBuilder before = new StringBuilder();
        StringBuilder told = new StringBuilder();
        List<String> read = new ArrayList<>();
        List<String> taken = new ArrayList<>();
        List<String> given = new ArrayList<>();
        List<String> names = new ArrayList<>();
        int n = 0;
        for (int i = 0; i < members.size(); i++) {
            Member m = members.get(i);
            Column is = m.is();
            String node = n == 0 ? "n" : "n + " + n;
            String type = "t" + i;
            boolean object = is.direct() == null;
            if (object) {
                fields.append("    private final weir.runtime.Type<").append(Text.boxed(m.java())).append("> ").append(type).append(" = ")
                        .append(is.of()).append(";\n");
            }
            read.add(object ? type + ".read(from, " + node + ", i)" : "from." + is.direct() + "(" + node + ", i)");
            write.append("        ").append(object ? type + ".write(to, " + node + ", " + m.get() + ")" : "to." + is.direct() + "(" + node + ", " + m.get() + ")")
                    .append(";\n");
            put.append("        ").append(object ? "to.value(" + (i + 1) + ", " + type + ", " + m.get() + ")"
                    : "to." + is.stored() + "(" + (i + 1) + ", " + m.get() + ")").append(";\n");
            String value = object ? "from.value(" + type + ")" : is.cast() + "from." + is.stored() + "()";
            String local = "f" + i;
            if (m.set() == null) {
                before.append("        ").append(m.java()).append(' ').append(local).append(" = ")
                        .append(object ? type + ".nothing()" : Text.nothing(m.java())).append(";\n");
            }
            take.append("                case ").append(i + 1).append(": ")
                    .append(m.set() == null ? local + " = " + value : m.set().formatted(value)).append("; break;\n");
            taken.add(local);
            String quoted = Text.quote(m.column());
            String its = object ? type : is.of();
            String member = its + ".of(json.get(" + quoted + "), at + " + Text.quote("." + m.column()) + ")";
            given.add(m.set() == null ? member : "json.containsKey(" + quoted + ") ? " + member + " : " + m.get()); // a missing member keeps its default
            names.add(quoted);
            told.append("        json.put(").append(quoted).append(", ").append(its).append(".json(").append(m.get()).append("));\n");
            n += is.nodes();
        }
        boolean made = members.stream().allMatch(m -> m.set() == null);
        String java = java();
        StringBuilder b = new StringBuilder();
        b.append(Text.HEAD).append("package ").append(packageName).append(";\n\n");
        b.append("/** Maps ").append(java).append(" to columns and state. */\n");
        b.append("public final class ").append(name).append(" extends weir.runtime.Shape<").append(java).append("> {\n");
        b.append("    public static final ").append(name).append(" SHAPE = new ").append(name).append("();\n").append(fields);
        b.append("\n    private ").append(name).append("() {\n        super(").append(Text.quote(columns())).append(");\n    }\n");
        b.append("\n    @Override\n    protected Class<").append(java).append("> type() {\n        return ").append(java).append(".class;\n    }\n");
        b.append("\n    @Override\n    public ").append(java).append(" readFields(weir.runtime.Block from, int n, int i) {\n")
                .append(make(made, read)).append("    }\n");
        b.append("\n    @Override\n    public void writeFields(weir.runtime.Columns to, int n, ").append(java).append(" v) {\n").append(write)
                .append("    }\n");
        b.append("\n    @Override\n    protected void putFields(weir.runtime.Buffer to, ").append(java).append(" v) {\n").append(put).append("    }\n");
        b.append("\n    @Override\n    protected ").append(java).append(" takeFields(weir.runtime.Stored from) {\n");
        b.append(made ? before : "        " + java + " v = new " + java + "();\n");
        b.append("        while (from.next()) {\n            switch (from.id) {\n").append(take)
                .append("                default: from.skip();\n            }\n        }\n");
        b.append("        return ").append(made ? "new " + java + "(" + String.join(", ", taken) + ")" : "v").append(";\n    }\n");
        if (json) {
            b.append("\n    @Override\n    protected java.util.Map<String, Object> members(").append(java).append(" v) {\n");
            b.append("        java.util.Map<String, Object> json = new java.util.LinkedHashMap<>();\n").append(told).append("        return json;\n    }\n");
            b.append("\n    @Override\n    protected ").append(java).append(" ofMembers(java.util.Map<String, Object> json, String at) {\n");
            b.append("        weir.runtime.Json.known(").append(String.join(", ", known(names))).append(");\n").append(make(made, given))
                    .append("    }\n");
        }
        if (typename != null) {
            b.append("\n    @Override\n    protected String typename() {\n        return ").append(Text.quote(typename)).append(";\n    }\n");
        }
        return b.append("}\n").toString();
    }

    private static List<String> known(List<String> names) {
        List<String> all = new ArrayList<>(List.of("json", "at"));
        all.addAll(names);
        return all;
    }

    private String make(boolean made, List<String> values) {
        if (made) {
            return "        return new " + java() + "(" + String.join(", ", values) + ");\n";
        }
        StringBuilder b = new StringBuilder("        " + java() + " v = new " + java() + "();\n");
        for (int i = 0; i < values.size(); i++) {
            b.append("        ").append(members.get(i).set().formatted(values.get(i))).append(";\n");
        }
        return b.append("        return v;\n").toString();
    }
}
