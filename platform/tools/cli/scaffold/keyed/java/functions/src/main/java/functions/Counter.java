package functions;

import java.time.Instant;
import weir.Keyed;
import weir.State;

/** Counts the clicks of each user. */
public class Counter {
    /** An input row. Each component is a column. */
    public record Click(String user, String page, Instant at) {}

    /** An output row. The function emits one per click. */
    public record Count(String user, long clicks) {}

    /** The state of one user. */
    @State
    public static class Seen {
        public long clicks;
    }

    /** Counts the clicks of each user. */
    @Keyed("user")
    public static Count counter(Click click, Seen seen) {
        seen.clicks++;
        return new Count(click.user(), seen.clicks);
    }
}
