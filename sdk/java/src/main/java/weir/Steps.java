package weir;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;

/**
 * The calls and sleeps of a {@link Workflow}. A null timeout means none. Methods that wait throw {@link StepException} or
 * {@link Suspended}. Weir implements all methods. The defaults let a test double omit the methods that it does not use.
 */
public interface Steps {
    /** Sends a message to any stateful function and waits for its first reply. */
    <R> R call(Address to, Object message, Class<R> reply, Duration timeout);

    /** Starts a call without waiting. */
    <R> Pending<R> startCall(Address to, Object message, Class<R> reply, Duration timeout);

    /** Waits for a duration. */
    void sleep(Duration duration);

    /** Waits until a time, which can be in the past. */
    default void sleepUntil(Instant time) {
        startSleepUntil(time).await();
    }

    /** Starts a sleep without waiting. */
    default Pending<Void> startSleep(Duration duration) {
        throw new UnsupportedOperationException("startSleep");
    }

    /** Starts a sleep until a time without waiting. */
    default Pending<Void> startSleepUntil(Instant time) {
        throw new UnsupportedOperationException("startSleepUntil");
    }

    /**
     * Returns the index of the step that completed first, even if it failed. Its {@link Pending#await} returns the outcome.
     * If that step was canceled, this method throws its {@link StepException}.
     *
     * <p>The other steps keep running, and you can await or race them again. A pending signal wait is withdrawn instead, so
     * that it consumes no signal. If you await it again, it restarts with the rest of its timeout.
     */
    default int race(List<? extends Pending<?>> steps) {
        throw new UnsupportedOperationException("race");
    }

    /** Races its arguments, like {@link #race(List)}. */
    default int race(Pending<?>... steps) {
        return race(Arrays.asList(steps));
    }

    /** Makes the address handle a message next, with the same caller and an empty journal. Return from the handler afterward. */
    default void continueAsNew(Object message) {
        throw new UnsupportedOperationException("continueAsNew");
    }

    /** Replaces the handler's progress. The limit is 64 KiB. */
    default void publish(Object progress) {
        throw new UnsupportedOperationException("publish");
    }

    /**
     * In a read-only handler, returns the value that the address's suspended handler last published, or null. It throws
     * {@link IllegalStateException} if the value has another type.
     */
    default <P> P progress(Class<P> type) {
        throw new UnsupportedOperationException("progress");
    }
}
