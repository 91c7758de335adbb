package weir.processor;

/**
 * A Java type as a column.
 *
 * @param type the type in schema syntax
 * @param nodes the number of nodes that it takes in a block
 * @param of the expression of its weir.runtime.Type
 * @param direct the name of the methods of Block and Columns that read and write it without boxing, or null
 * @param stored the name of the corresponding methods of Stored and Buffer
 * @param cast the type to which the number from Stored is cast
 */
record Column(String type, int nodes, String of, String direct, String stored, String cast) {
    private static final String TYPES = "weir.runtime.Types.";

    /** Returns the column of a non-composite type, or null for any other type. */
    static Column leaf(String java) {
        return switch (java) {
            case "boolean", "java.lang.Boolean" -> leaf("bool", "BOOL", "bool", "flag", "");
            case "byte", "java.lang.Byte" -> leaf("int8", "I8", "i8", "whole", "(byte) ");
            case "short", "java.lang.Short" -> leaf("int16", "I16", "i16", "whole", "(short) ");
            case "int", "java.lang.Integer" -> leaf("int32", "I32", "i32", "whole", "(int) ");
            case "long", "java.lang.Long" -> leaf("int64", "I64", "i64", "whole", "");
            case "float", "java.lang.Float" -> leaf("float32", "F32", "f32", "real32", "");
            case "double", "java.lang.Double" -> leaf("float64", "F64", "f64", "real64", "");
            case "java.lang.String" -> leaf("utf8", "TEXT", "text", "text", "");
            case "java.time.Instant" -> leaf("timestamp", "TIMESTAMP", "instant", "instant", "");
            case "byte[]" -> leaf("binary", "BINARY", null, null, "");
            case "java.time.LocalDate" -> leaf("date32", "DATE", null, null, "");
            case "java.time.LocalDateTime" -> leaf("datetime", "DATETIME", null, null, "");
            case "java.time.LocalTime" -> leaf("time", "TIME", null, null, "");
            default -> null;
        };
    }

    private static Column leaf(String type, String of, String direct, String stored, String cast) {
        return new Column(type, 1, TYPES + of, direct, stored, cast);
    }

    static Column decimal(int precision, int scale) {
        return new Column("decimal(" + precision + "," + scale + ")", 1, TYPES + "decimal(" + precision + ", " + scale + ")", null, null, "");
    }

    static Column word(String of) {
        return new Column("utf8", 1, TYPES + "word(" + of + ".values())", null, null, "");
    }

    static Column list(Column of) {
        return new Column("list<" + of.type + ">", 1 + of.nodes, TYPES + "list(" + of.of + ")", null, null, "");
    }

    static Column map(Column key, Column value) {
        return new Column("map<" + key.type + "," + value.type + ">", 2 + key.nodes + value.nodes, TYPES + "map(" + key.of + ", " + value.of + ")",
                null, null, "");
    }

    static Column struct(Shape of) {
        return new Column("struct<" + of.columns() + ">", 1 + of.nodes(), of.constant(), null, null, "");
    }

    /** The expression of a value of the call's rows. */
    String read(int node, String i) {
        return direct == null ? of + ".read(in, " + node + ", " + i + ")" : "in." + direct + "(" + node + ", " + i + ")";
    }

    /** The statement that appends a value to the main output. */
    String write(int node, String value) {
        return direct == null ? of + ".write(o_out.columns, " + node + ", " + value + ")" : "o_out.columns." + direct + "(" + node + ", " + value + ")";
    }

    Column nullable() {
        return new Column(type + "?", nodes, TYPES + "nullable(" + of + ")", null, null, "");
    }

    /** Whether it can be a state key. */
    boolean isKey() {
        return nodes == 1 && !type.equals("binary") && !type.startsWith("decimal") && !type.endsWith("?");
    }
}
