package functions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import functions.Sessions.Click;
import functions.Sessions.Session;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import weir.testing.Harness;

class SessionsTest {
    @Test
    void anOpenSessionWaitsForItsTimer() {
        Instant nine = Instant.parse("2026-01-05T09:00:00Z");
        Harness h = new Harness("sessions").eventTime("at");
        h.send(new Click("ann", nine));
        h.advance(nine.plus(Sessions.GAP).minusSeconds(1)); // one second before the timeout
        assertEquals(List.of(), h.rows("out", Session.class));
        h.advance(nine.plus(Sessions.GAP));
        assertEquals(List.of(new Session("ann", nine, nine, 1)), h.rows("out", Session.class));
        assertNull(h.state("open", Session.class, "ann"));
    }
}
