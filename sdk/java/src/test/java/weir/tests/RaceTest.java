package weir.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import weir.Address;
import weir.Response;
import weir.testing.Application;

class RaceTest {
    private static final Address ANN = new Address("races/racer", "ann");

    private final Application app = new Application();

    private void assertLogged(String... lines) {
        app.advance(Duration.ofDays(1));
        assertEquals(List.of(lines), app.egress("races/log", String.class).stream().map(Application.Told::message).toList());
    }

    @Test
    void aRaceFollowsTheOrderOfCompletion() {
        app.send(ANN, "order");
        assertLogged("3 1");
    }

    @Test
    void aLosingSignalWaitIsWithdrawnAndKeepsItsDeadline() {
        app.send(ANN, "withdraw");
        app.advance(Duration.ofHours(2));
        app.send(ANN, new Races.Bid(7));
        app.advance(Duration.ofHours(1));
        app.send(ANN, new Races.InvalidBid("many"));
        assertTrue(app.function(ANN.type()).failures().get(0).startsWith("invalid signal"));
        assertLogged("1 1", "2 7", "5 TIMED_OUT null");
    }

    @Test
    void aCancellationIsDeliveredOnceAndReportsEffects() {
        app.function(ANN.type()).endpoint("ledger", request -> new Response(200, Map.of(), new byte[0], null, ""));
        app.holdRequests("ledger");
        app.send(ANN, "cancel");
        app.cancel(ANN);
        app.cancel(ANN);
        app.releaseRequests("ledger");
        assertLogged("0 CANCELED UNKNOWN", "0 CANCELED UNKNOWN", "0 CANCELED null", "0 200");
    }

    @Test
    void progressSurvivesContinueAsNew() {
        app.send(ANN, "continue");
        app.send(ANN, new byte[0]);
        app.advance(Duration.ofHours(1));
        app.send(ANN, new byte[0]);
        assertLogged("Bid[n=7]", "1 done", "null");
    }
}
