package weir.tests;

import java.time.Instant;
import weir.EventTimer;
import weir.Keyed;
import weir.State;
import weir.OnTimer;
import weir.Value;

/** The function of the ABI's golden calls, and one that fails. */
final class Golden {
    private Golden() {}

    record In(String k, int n) {}

    record Total(String k, long total) {}

    @State
    static class Sum {
        long total;
    }

    @Keyed("k")
    static Total golden(In row, Value<Long> sum, EventTimer event) {
        sum.set(sum.orElse(0L) + row.n());
        Instant at = Instant.EPOCH.plusNanos(900_000);
        if (row.n() == 1) {
            event.set(at);
        } else if (row.n() == 3) {
            event.delete(at);
        }
        return new Total(row.k(), sum.get());
    }

    @OnTimer("golden")
    static void event(Instant at, Value<Long> sum) {
        sum.clear();
    }

    @Keyed("k")
    static Total failing(In row, Sum sum) {
        if (sum.total == 0) {
            throw new IllegalStateException("no such n");
        }
        return new Total(row.k(), sum.total + row.n());
    }
}
