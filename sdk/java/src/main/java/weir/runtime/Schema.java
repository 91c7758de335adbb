package weir.runtime;

import java.util.ArrayList;
import java.util.List;

/** A parsed schema (abi/README.md, section 1). */
final class Schema {
    static final int BITS = 0; // kinds of nodes
    static final int FIXED = 1;
    static final int TEXT = 2;
    static final int LIST = 3;
    static final int STRUCT = 4;

    /** A node of columns. */
    static final class Node {
        String name; // of the column, or of the field of a struct
        String type; // without the question mark
        int kind;
        int width;
        int next; // the node after it and its children
        boolean top;
    }

    final List<Node> nodes = new ArrayList<>();
    private final String text;
    private int at;

    Schema(String text) {
        this.text = text;
        if (!text.isEmpty()) {
            fields(true);
        }
    }

    /** The node of a column. */
    int column(String name) {
        for (int i = 0; i < nodes.size(); i++) {
            if (nodes.get(i).top && nodes.get(i).name.equals(name)) {
                return i;
            }
        }
        return -1;
    }

    private boolean have(char c) {
        boolean found = at < text.length() && text.charAt(at) == c;
        if (found) {
            at++;
        }
        return found;
    }

    private void fields(boolean top) {
        do {
            StringBuilder name = new StringBuilder();
            if (have('`')) {
                while (true) {
                    char c = text.charAt(at++);
                    if (c == '`' && !have('`')) {
                        break;
                    }
                    name.append(c);
                }
                at++;
            } else {
                while (!have(':')) {
                    name.append(text.charAt(at++));
                }
            }
            type(name.toString()).top = top;
        } while (have(','));
    }

    private Node type(String name) {
        int from = at;
        while (at < text.length() && Character.isLetterOrDigit(text.charAt(at))) {
            at++;
        }
        Node n = new Node();
        n.name = name;
        n.type = text.substring(from, at);
        nodes.add(n);
        switch (n.type) {
            case "bool" -> n.kind = BITS;
            case "utf8", "binary" -> n.kind = TEXT;
            case "list" -> {
                n.kind = LIST;
                at++;
                type(name);
                at++;
            }
            case "map" -> {
                n.kind = LIST;
                Node entry = new Node();
                entry.name = name;
                entry.type = "entry";
                entry.kind = STRUCT;
                nodes.add(entry);
                do {
                    at++;
                    type(name);
                } while (text.charAt(at) == ',');
                at++;
                entry.next = nodes.size();
            }
            case "struct" -> {
                n.kind = STRUCT;
                at++;
                fields(false);
                at++;
            }
            case "decimal" -> {
                at = text.indexOf(')', at) + 1;
                n.type = text.substring(from, at);
                fixed(n, 16);
            }
            case "int8" -> fixed(n, 1);
            case "int16" -> fixed(n, 2);
            case "int32", "float32", "date32" -> fixed(n, 4);
            default -> fixed(n, 8);
        }
        have('?');
        n.next = nodes.size();
        return n;
    }

    private static void fixed(Node n, int width) {
        n.kind = FIXED;
        n.width = width;
    }
}
