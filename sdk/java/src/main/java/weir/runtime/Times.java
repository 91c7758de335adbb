package weir.runtime;

import java.time.Instant;

/** Times in the ABI's unit, microseconds. */
final class Times {
    private Times() {}

    static long micros(Instant t) {
        return t.getEpochSecond() * 1_000_000 + t.getNano() / 1000;
    }

    static Instant of(long micros) {
        return Instant.ofEpochSecond(Math.floorDiv(micros, 1_000_000L), Math.floorMod(micros, 1_000_000L) * 1000);
    }

    /** The time, or null for the number that means none. */
    static Instant known(long micros) {
        return micros == Abi.NO_TIME ? null : of(micros);
    }
}
