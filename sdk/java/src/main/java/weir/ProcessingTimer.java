package weir;

import java.time.Instant;

/** A timer of the current key that fires on processing time. It otherwise works like {@link EventTimer}. */
public interface ProcessingTimer {
    /** Sets the timer. If the time has already passed, the timer fires in a later call. */
    void set(Instant at);

    /** Deletes the timer that was set for exactly that time, if there is one. */
    void delete(Instant at);
}
