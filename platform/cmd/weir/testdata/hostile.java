package functions;

import java.math.BigDecimal;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import weir.Keyed;
import weir.Log;
import weir.Output;
import weir.State;
import weir.Value;

/** Does what its rows ask for, most of which a function must not. */
public class Hostile {
    public record Ask(String what) {}

    public record Answer(String what, long rows) {}

    @State
    public static class Seen {
        public long rows;
    }

    private static final List<byte[]> KEPT = new ArrayList<>();

    private static final String LONG = "x".repeat(1000);
    private static int zero;
    private static final int[] TWO = new int[2];

    private static long deeper(long n) {
        return n < 0 ? 0 : deeper(n + 1) + 1;
    }

    private static Object any(String what) {
        return what.isEmpty() ? null : what;
    }

    private static String describe(Object value) {
        return switch (value) {
            case Answer(String what, _) when !what.isEmpty() -> what;
            case List<?> list -> describe(list.getLast());
            default -> "other";
        };
    }

    @Keyed("what")
    public static Answer hostile(Ask ask, Seen seen, Value<String> note, Output<Answer> out) {
        seen.rows++;
        String what = ask.what();
        switch (ask.what()) {
            case "refuse" -> throw new IllegalArgumentException("a bad row");
            case "null" -> what = any("").toString();
            case "index" -> what = "" + TWO[zero + 2];
            case "division" -> what = "" + 1 / zero;
            case "remainder" -> what = "" + (seen.rows %= zero);
            case "cast" -> what = "" + (Integer) any("x");
            case "recursion" -> what = "" + deeper(zero);
            case "memory" -> {
                while (true) {
                    KEPT.add(new byte[1 << 20]);
                }
            }
            case "loop" -> {
                while (zero == 0) {
                    seen.rows++;
                }
            }
            case "large state" -> note.set("x".repeat(100_000));
            case "many rows" -> {
                while (true) {
                    out.emit(new Answer(LONG, 1));
                }
            }
            case "log" -> {
                Log.warn("a line of " + 5 + " words");
                return null;
            }
            case "math" -> what = Math.sqrt(2) + " " + Math.cos(Math.PI) + " " + Double.isNaN(Math.sqrt(-1)) + Double.valueOf(zero).isNaN()
                    + Integer.MIN_VALUE / (zero - 1) + Long.MIN_VALUE % (zero - 1L) + 7 / (zero + 2);
            case "library" -> {
                List<String> sorted = new ArrayList<>(new TreeSet<>(List.of("b", "a", "b")));
                what = sorted + " " + LocalDate.parse("2026-01-31").plusMonths(1) + " " + new BigDecimal("1.25").add(new BigDecimal("0.25"));
            }
            case "patterns" -> what = describe(List.of(1, new Answer("last", 1))) + " " + describe(new Answer("", 1));
            default -> {}
        }
        return new Answer(what, seen.rows);
    }
}
