package functions;

import java.time.Duration;
import java.time.Instant;
import weir.EventTimer;
import weir.Keyed;
import weir.Output;
import weir.OnTimer;
import weir.Value;

/** Groups each user's clicks into sessions, which end after 30 minutes of inactivity. */
public class Sessions {
    /** The period of inactivity that ends a session. */
    static final Duration GAP = Duration.ofMinutes(30);

    /** An input row. Each component is a column. */
    public record Click(String user, Instant at) {}

    /** An output row, emitted when the session ends. The end is the time of the last click. */
    public record Session(String user, Instant start, Instant end, long clicks) {}

    /** Groups each user's clicks into sessions. */
    @Keyed("user")
    public static void sessions(Click click, Value<Session> open, Output<Session> out, EventTimer quiet) {
        Session s = open.get();
        if (s != null) {
            quiet.delete(s.end().plus(GAP));
            if (!click.at().isBefore(s.end().plus(GAP))) {
                // The timer is due but may not have fired yet. The result must not depend on batch boundaries.
                out.emit(s, s.end().plus(GAP));
                s = null;
            }
        }
        if (s == null) {
            s = new Session(click.user(), click.at(), click.at(), 0);
        }
        Instant start = click.at().isBefore(s.start()) ? click.at() : s.start();
        Instant end = click.at().isAfter(s.end()) ? click.at() : s.end();
        open.set(new Session(s.user(), start, end, s.clicks() + 1));
        quiet.set(end.plus(GAP));
    }

    @OnTimer("sessions")
    static void quiet(Instant at, Value<Session> open, Output<Session> out) {
        Session s = open.get();
        if (s != null && s.end().plus(GAP).equals(at)) {
            out.emit(s);
            open.clear();
        }
    }
}
