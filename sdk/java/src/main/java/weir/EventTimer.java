package weir;

import java.time.Instant;

/**
 * A timer of the current key that fires when the watermark reaches its time. A key can set it for any number of
 * times. Its handler is the {@link OnTimer} method with the same name.
 */
public interface EventTimer {
    /** Sets the timer. If the time has already passed, the timer fires in a later call. */
    void set(Instant at);

    /** Deletes the timer that was set for exactly that time, if there is one. */
    void delete(Instant at);
}
