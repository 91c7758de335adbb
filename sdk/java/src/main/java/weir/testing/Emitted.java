package weir.testing;

import java.time.Instant;
import weir.Kind;

/**
 * An output row with its metadata.
 *
 * @param row the row
 * @param time its event time, or null
 * @param kind its changelog kind
 * @param <T> the row type
 */
public record Emitted<T>(T row, Instant time, Kind kind) {}
