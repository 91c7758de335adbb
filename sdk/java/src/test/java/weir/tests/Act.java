package weir.tests;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import weir.Asset;
import weir.Config;
import weir.Context;
import weir.Decimal;
import weir.EventTimer;
import weir.Function;
import weir.Input;
import weir.Keyed;
import weir.Kind;
import weir.ListState;
import weir.Log;
import weir.MapState;
import weir.Metrics;
import weir.Name;
import weir.Nullable;
import weir.Output;
import weir.Position;
import weir.ProcessingTimer;
import weir.State;
import weir.OnTimer;
import weir.Value;

/** Functions whose rows select one of many actions. */
final class Act {
    private Act() {}

    record Event(String key, String op, Long n) {}

    record Count(String key, long count) {}

    @State
    static class Account {
        int count;
        long sum;
        String note;
        List<String> last = new ArrayList<>();
    }

    private static final int[] ONE = {1};
    private static int here = 7;

    /** Performs the action
     *  that a row requests. */
    @Keyed("key")
    static Count act(Event event, Account account, @State(ttl = "1h") Value<Long> brief, @State(maxBytes = 1000) Value<String> note,
            MapState<String, Long> seen, ListState<Event> all, EventTimer wake, ProcessingTimer tick, Output<Count> late, Context context) {
        long n = event.n() == null ? 0 : event.n();
        Metrics.count("events", 1);
        account.count++;
        account.sum += n;
        seen.put(event.op(), seen.contains(event.op()) ? seen.get(event.op()) + 1 : 1);
        all.add(event);
        switch (event.op()) {
            case "fail" -> throw new IllegalStateException(n + " is refused");
            case "index" -> account.count = ONE[here];
            case "wake" -> wake.set(Instant.ofEpochSecond(n));
            case "sleep" -> wake.delete(Instant.ofEpochSecond(n));
            case "tick" -> tick.set(context.now().plusSeconds(n));
            case "brief" -> brief.set(brief.orElse(0L) + n);
            case "note" -> note.set("n".repeat((int) n));
            case "log" -> Log.info(context.<String>key() + " has " + account.count);
            case "clear" -> {
                account.count = 0;
                account.sum = 0;
                brief.clear();
                note.clear();
                seen.clear();
                all.clear();
            }
            case "many" -> {
                for (int i = 0; i < n; i++) {
                    late.emit(new Count("x".repeat(100), i));
                }
            }
            default -> {
                return new Count(event.key(), account.count);
            }
        }
        return null;
    }

    @OnTimer("act")
    static void wake(Instant at, Output<Count> late, Context context) {
        late.emit(new Count(context.key(), at.getEpochSecond()));
    }

    @OnTimer("act")
    static List<Count> tick(Instant at, Account account, Context context) {
        return List.of(new Count(context.<String>key().toUpperCase(java.util.Locale.ROOT), account.count));
    }

    enum Colour {
        RED,
        GREEN
    }

    record Part(String name, @Nullable Instant at) {}

    record Every(boolean b, byte i8, short i16, int i32, float f, double d, LocalDate day, @Decimal(precision = 20, scale = 3) BigDecimal price,
            Colour colour, @Nullable String none, byte[] bytes, List<Part> parts, Map<String, List<Integer>> numbers, @Nullable Part part,
            @Name("odd name") long odd) {}

    @State
    static class Last {
        Every every;
    }

    /** Emits the values that it stores. */
    @Keyed("i32")
    static Every every(Every row, Last last) {
        Every before = last.every;
        last.every = row;
        return before;
    }

    record Settings(long factor, List<String> names, @Nullable Part part) {}

    record Number(long n) {}

    @Function(changelog = true)
    static void times(Number number, @Config Settings settings, @Asset("words.txt") String words, Context context, Output<Number> out) {
        long n = number.n() * settings.factor() + settings.names().size() + words.length();
        out.emit(new Number(n), context.kind().retracts() ? Kind.DELETE : Kind.INSERT);
    }

    @Input("times")
    static void others(Count other, Output<Number> out) {
        out.emit(new Number(other.count()), Instant.ofEpochSecond(other.count()));
    }

    @Function(positions = true)
    static Number places(Number number, Context context) {
        Position at = context.position();
        return new Number(number.n() * 100 + at.sequence() + at.partition() + at.row());
    }

    private static long kept;

    @Function
    static Number forgetful(Number number) {
        return new Number(number.n() + kept++);
    }
}
