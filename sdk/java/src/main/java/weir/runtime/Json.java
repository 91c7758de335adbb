package weir.runtime;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Parses JSON into maps, lists, strings, Long or Double, booleans and null. */
public final class Json {
    /** The root of the paths in a configuration. */
    static final String CONFIG = "config";

    private final String text;
    private int at;

    private Json(String text) {
        this.text = text;
    }

    /** Parses a document. */
    public static Object parse(String text) {
        Json j = new Json(text);
        Object v = j.value();
        if (j.peek() != 0) {
            throw j.wrong();
        }
        return v;
    }

    /** The members of an object that was read. */
    @SuppressWarnings("unchecked") // the keys are strings
    public static Map<String, Object> members(Object json) {
        return (Map<String, Object>) json;
    }

    /**
     * Rejects unknown members of a configuration, which are usually misspelled. Unknown members of a message are
     * allowed, because they can come from a newer sender.
     */
    public static void known(Map<String, Object> json, String at, String... names) {
        if (!at.startsWith(CONFIG)) {
            return;
        }
        for (String name : json.keySet()) {
            if (!List.of(names).contains(name)) {
                throw new IllegalArgumentException(at + ": unknown field " + name + "; available: " + String.join(", ", names));
            }
        }
    }

    private IllegalArgumentException wrong() {
        return new IllegalArgumentException("invalid JSON at character " + at);
    }

    private char peek() {
        while (at < text.length() && text.charAt(at) <= ' ') {
            at++;
        }
        return at < text.length() ? text.charAt(at) : 0;
    }

    private boolean have(char c) {
        if (peek() != c) {
            return false;
        }
        at++;
        return true;
    }

    private void want(char c) {
        if (!have(c)) {
            throw wrong();
        }
    }

    private Object value() {
        switch (peek()) {
            case '{' -> {
                Map<String, Object> all = new LinkedHashMap<>();
                at++;
                while (!have('}')) {
                    if (!all.isEmpty()) {
                        want(',');
                    }
                    peek();
                    String name = string();
                    want(':');
                    all.put(name, value());
                }
                return all;
            }
            case '[' -> {
                List<Object> all = new ArrayList<>();
                at++;
                while (!have(']')) {
                    if (!all.isEmpty()) {
                        want(',');
                    }
                    all.add(value());
                }
                return all;
            }
            case '"' -> {
                return string();
            }
            default -> {
                return word();
            }
        }
    }

    /** Parses an unquoted number, boolean or null, and returns any other string unchanged. */
    static Object word(String text) {
        try {
            Json j = new Json(text);
            Object v = j.word();
            return j.at == text.length() ? v : text;
        } catch (IllegalArgumentException other) {
            return text;
        }
    }

    private Object word() {
        int from = at;
        while (at < text.length() && (Character.isLetterOrDigit(text.charAt(at)) || "+-.".indexOf(text.charAt(at)) >= 0)) {
            at++;
        }
        String word = text.substring(from, at);
        switch (word) {
            case "true", "false" -> {
                return word.equals("true");
            }
            case "null" -> {
                return null;
            }
            default -> {
                try {
                    return Long.valueOf(word);
                } catch (NumberFormatException noWhole) {
                    try {
                        return Double.valueOf(word);
                    } catch (NumberFormatException none) {
                        throw wrong();
                    }
                }
            }
        }
    }

    private String string() {
        want('"');
        StringBuilder s = new StringBuilder();
        while (at < text.length()) {
            char c = text.charAt(at++);
            if (c == '"') {
                return s.toString();
            }
            if (c == '\\' && at < text.length()) {
                c = text.charAt(at++);
                int place = "nrtbf".indexOf(c);
                if (place >= 0) {
                    c = "\n\r\t\b\f".charAt(place);
                } else if (c == 'u' && at + 4 <= text.length()) {
                    c = (char) Integer.parseInt(text.substring(at, at + 4), 16);
                    at += 4;
                }
            }
            s.append(c);
        }
        throw wrong();
    }

    /** Encodes maps, lists, strings, numbers, booleans and null. */
    public static String write(Object json) {
        StringBuilder b = new StringBuilder();
        write(b, json);
        return b.toString();
    }

    private static void write(StringBuilder to, Object json) {
        if (json instanceof String s) {
            quote(to, s);
        } else if (json instanceof Map<?, ?> all) {
            char before = '{';
            for (Map.Entry<?, ?> e : all.entrySet()) {
                to.append(before);
                quote(to, (String) e.getKey());
                write(to.append(':'), e.getValue());
                before = ',';
            }
            to.append(all.isEmpty() ? "{}" : "}");
        } else if (json instanceof List<?> all) {
            char before = '[';
            for (Object v : all) {
                write(to.append(before), v);
                before = ',';
            }
            to.append(all.isEmpty() ? "[]" : "]");
        } else if (json instanceof Number n && n.doubleValue() - n.doubleValue() != 0) {
            to.append("null"); // JSON has neither NaN nor infinity, and the compiler generates invalid code for Double.isNaN
        } else {
            to.append(json);
        }
    }

    private static void quote(StringBuilder to, String s) {
        to.append('"');
        for (int i = 0; i < s.length(); i++) {
            char c = s.charAt(i);
            if (c == '"' || c == '\\') {
                to.append('\\').append(c);
            } else if (c < ' ') {
                to.append("\\u00").append(c < 16 ? '0' : '1').append("0123456789abcdef".charAt(c & 15));
            } else {
                to.append(c);
            }
        }
        to.append('"');
    }
}
