package functions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import functions.Counter.Click;
import functions.Counter.Count;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import weir.testing.Harness;

class CounterTest {
    private static Click click(String user) {
        return new Click(user, "/", Instant.EPOCH);
    }

    @Test
    void eachUserIsCountedAlone() {
        Harness h = new Harness("counter");
        h.send(click("ann"), click("bob"), click("ann"));
        assertEquals(List.of(new Count("ann", 1), new Count("bob", 1), new Count("ann", 2)), h.rows("out", Count.class));
    }
}
