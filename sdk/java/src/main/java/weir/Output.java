package weir;

import java.time.Instant;

/**
 * An output of a function. The parameter {@code out} is the main output, and any other is a side output with the
 * parameter's name.
 *
 * @param <T> the row type
 */
public interface Output<T> {
    /** Emits a row with the event time of the current row or timer. */
    void emit(T row);

    /** Emits a row with the given event time. If that time is before the watermark, the row is late downstream. */
    void emit(T row, Instant time);

    /** Emits a changelog row. It requires {@code changelog = true}. */
    void emit(T row, Kind kind);
}
