package weir;

import java.time.Duration;

/**
 * Messages of a type that has no handler in a {@link Workflow}. They are buffered until a handler waits for them.
 *
 * @param <M> the message type
 */
public interface Signal<M> {
    /** Returns the address's next signal. A null timeout means none. It throws {@link StepException} or {@link Suspended}. */
    M await(Duration timeout);

    /** Starts a wait that consumes the next signal, unless it loses a race before that signal arrives. A test double can omit it. */
    default Pending<M> start(Duration timeout) {
        throw new UnsupportedOperationException("start");
    }
}
