package weir;

import java.time.Instant;

/** The context of the current row or timer. */
public interface Context {
    /** Returns the event time of the row or the time of the timer, or null if it is unknown. */
    Instant time();

    /** Returns the current watermark, or null before the first one. */
    Instant watermark();

    /** Returns the processing time, which is constant during a call. */
    Instant now();

    /** Returns the first key column: {@code String user = context.key()}. */
    default <K> K key() {
        return key(0);
    }

    /** Returns a key column by its zero-based index. */
    <K> K key(int column);

    /** Returns the kind of the row. It requires {@code changelog = true}. */
    Kind kind();

    /**
     * Returns the row's position in its topic, or null after another function. It requires {@code positions =
     * true}.
     */
    Position position();

    /** Returns a random number. A retried call gets the same numbers. */
    long random();
}
