package weir.tests;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import weir.Address;
import weir.Kind;
import weir.runtime.Trial;
import weir.testing.Application;
import weir.testing.Application.Told;
import weir.testing.Emitted;
import weir.testing.Harness;
import weir.tests.Act.Account;
import weir.tests.Act.Colour;
import weir.tests.Act.Count;
import weir.tests.Act.Event;
import weir.tests.Act.Every;
import weir.tests.Act.Number;
import weir.tests.Act.Part;
import weir.tests.Rules.Rule;

class HarnessTest {
    private static Event event(String key, String op, long n) {
        return new Event(key, op, n);
    }

    @Test
    void aFailedRowLosesOnlyItsOwnEffects() {
        Harness h = new Harness("act");
        h.send(event("a", "emit", 5), event("a", "fail", 7), event("b", "index", 9), event("a", "emit", 1), new Event("a", "emit", null));
        List<String> why = h.failures();
        assertEquals(2, why.size());
        assertTrue(why.get(0).matches("Act\\.java:[0-9]+: IllegalStateException: 7 is refused"), why.get(0));
        assertTrue(why.get(1).matches("Act\\.java:[0-9]+: ArrayIndexOutOfBoundsException: .*"), why.get(1));
        assertEquals(List.of(new Count("a", 1), new Count("a", 2), new Count("a", 3)), h.rows("out", Count.class));
        assertEquals(6, h.state("account", Account.class, "a").sum);
        assertNull(h.state("account", Account.class, "b"));
        assertEquals(Map.of("emit", 3L), h.entries("seen", "a"));
        assertEquals(3, h.elements("all", "a").size());
        assertEquals(3, h.metric("events"));
    }

    @Test
    void uncheckedFailuresFailTheTest() {
        Harness h = new Harness("act");
        h.send(event("a", "fail", 7));
        assertTrue(assertThrows(AssertionError.class, () -> h.rows("out", Count.class)).getMessage().contains("7 is refused"));
    }

    @Test
    void timersFireAtTheirTime() {
        Harness h = new Harness("act");
        h.send(event("a", "wake", 60), event("a", "wake", 30), event("b", "wake", 30), event("b", "sleep", 30), event("b", "tick", 60));
        assertEquals(List.of(Instant.ofEpochSecond(30), Instant.ofEpochSecond(60)), h.timers("wake", "a"));
        h.advance(Instant.ofEpochSecond(59));
        Emitted<Count> first = new Emitted<>(new Count("a", 30), Instant.ofEpochSecond(30), Kind.INSERT);
        assertEquals(List.of(first), h.emitted("late", Count.class));
        h.advanceClock(Duration.ofSeconds(59));
        assertEquals(List.of(), h.rows("out", Count.class));
        h.advanceClock(Duration.ofSeconds(1));
        assertEquals(List.of(new Count("B", 3)), h.rows("out", Count.class));
        h.finish();
        assertEquals(List.of(new Count("a", 30), new Count("a", 60)), h.rows("late", Count.class));
    }

    @Test
    void stateIsDroppedAtItsDefaultAndAfterItsTtl() {
        Harness h = new Harness("act");
        h.send(event("a", "note", 10), event("a", "brief", 3), event("a", "log", 2));
        assertEquals(3L, h.state("brief", Long.class, "a"));
        assertEquals("nnnnnnnnnn", h.state("note", String.class, "a"));
        assertEquals(List.of("info: a has 3"), h.logs());
        h.advanceClock(Duration.ofHours(1));
        assertNull(h.state("brief", Long.class, "a"));
        h.send(event("a", "clear", 0));
        assertNull(h.state("account", Account.class, "a"));
        assertNull(h.state("note", String.class, "a"));
        assertEquals(Map.of(), h.entries("seen", "a"));
    }

    @Test
    void exceedingALimitIsRejected() {
        Harness h = new Harness("act").maxOutput(8192);
        h.send(event("a", "note", 900), event("a", "note", 1200), event("a", "many", 1000), event("a", "emit", 0));
        for (int i = 0; i < 500; i++) {
            h.send(event("key" + i % 50, "emit", i));
        }
        List<String> why = h.failures();
        assertEquals(2, why.size(), why.toString());
        assertTrue(why.get(0).contains("1203 bytes; the limit is 1000"), why.get(0));
        assertTrue(why.get(1).contains("exceed the limit of 8192 bytes"), why.get(1));
        assertEquals(501, h.rows("out", Count.class).size());
        assertEquals(900, h.state("note", String.class, "a").length());
    }

    @Test
    void everyTypeRoundTripsThroughRowsAndState() {
        Harness h = new Harness("every");
        Instant at = Instant.parse("1969-12-31T23:59:59.000001Z");
        Every one = new Every(true, (byte) -1, (short) 300, 1, 1.5f, -0.1, LocalDate.of(2026, 1, 5), new BigDecimal("-12345678901234.567"), Colour.GREEN, null,
                new byte[] {0, -1}, List.of(new Part("ü€𝄞", at), new Part("", null)), Map.of("b", List.of(1, 2), "a", List.of()), null, 9);
        Every two = new Every(false, (byte) 1, (short) -300, 1, 0, 2, LocalDate.EPOCH, new BigDecimal("0.001"), Colour.RED, "text", new byte[0], List.of(),
                Map.of(), new Part("p", null), -9);
        h.send(one, two, two);
        List<Every> back = h.rows("out", Every.class);
        assertEquals(2, back.size());
        Every got = back.get(0);
        assertArrayEquals(one.bytes(), got.bytes());
        assertEquals(one.toString().replaceAll("\\[B@\\w+|\\{.*\\}", ""), got.toString().replaceAll("\\[B@\\w+|\\{.*\\}", ""));
        assertEquals(one.numbers(), got.numbers());
        assertEquals(two.part(), back.get(1).part());
    }

    @Test
    void aFunctionHasItsConfigurationFilesKindsAndInputs() {
        Harness h = new Harness("times").config("{\"factor\": 10, \"names\": [\"x\"]}").asset("words.txt", new byte[3]).settled();
        h.send(new Number(1));
        h.sendKind(Kind.UPDATE_BEFORE, new Number(2));
        h.send(new Count("", 7));
        List<Emitted<Number>> got = h.emitted("out", Number.class);
        assertEquals(List.of(14L, 24L, 7L), got.stream().map(e -> e.row().n()).toList());
        assertEquals(List.of(Kind.INSERT, Kind.DELETE, Kind.INSERT), got.stream().map(Emitted::kind).toList());
        assertEquals(Instant.ofEpochSecond(7), got.get(2).time());
        for (Map.Entry<String, String> e : Map.of("{\"faktor\": 1}", "unknown field faktor", "{\"factor\": \"1\"}", "config.factor: expected int64").entrySet()) {
            Harness wrong = new Harness("times").config(e.getKey()).asset("words.txt", new byte[0]);
            wrong.send(new Number(1));
            String why = assertThrows(IllegalArgumentException.class, wrong::failures).getMessage();
            assertTrue(why.contains(e.getValue()), why);
        }
    }

    @Test
    void rowsHaveTheirPositions() {
        Harness h = new Harness("places");
        h.send(new Number(7), new Number(8));
        assertEquals(List.of(new Number(701), new Number(802)), h.rows("out", Number.class));
    }

    @Test
    void everyTaskSeesBroadcastWrites() {
        Harness h = new Harness("judge").settled();
        h.send(new Event("NO", "early", 900L), new Rule("NO", 500), new Event("NO", "late", 501L), new Event("SE", "other", 999L));
        assertEquals(List.of(new Count("late", 1)), h.rows("out", Count.class));
        assertEquals(Map.of("NO", 500L), h.entries("limits"));
        h.send(new Event("write", "", 1L));
        assertTrue(h.failures().get(0).contains("only a @Broadcast handler can write"), h.failures().get(0));
    }

    @Test
    void functionsSendEachOtherMessages() {
        Application app = new Application();
        Address ann = new Address("tests/counter", "ann");
        Address me = new Address("tests/me", "");
        app.send(ann, new Post.Add(2, Instant.EPOCH), me);
        app.send(ann, new Post.Add(3, null), me);
        assertEquals(List.of(new Post.Sum(2, List.of(Colour.RED)), new Post.Sum(5, List.of(Colour.RED))), app.sent(me, Post.Sum.class));
        app.advance(Duration.ofMinutes(1)); // the second one replaced the first
        assertEquals(List.of(new Told<>("ann", "5 are over")), app.egress("tests/told", String.class));
        assertEquals(List.of("http://example.com/5"), app.requests());
        app.answer(200, "7".getBytes(StandardCharsets.UTF_8));
        assertEquals(12L, app.function("tests/counter").state("total", Long.class, "ann"));
        app.send(ann, "stop");
        app.advance(Duration.ofDays(1));
        assertEquals(1, app.egress("tests/told", String.class).size());
    }

    @Test
    void dataKeptOutsideOfStateIsReported() {
        Harness h = new Harness("forgetful");
        h.send(LongStream.range(0, 1000).mapToObj(Number::new).toArray());
        assertTrue(assertThrows(AssertionError.class, h::failures).getMessage().contains("keeps data outside of its state"));
    }

    @Test
    void theManifestIsComplete() {
        String text = Trial.manifestOfAll();
        for (String part : List.of(
                "\"name\":\"act\",\"doc\":\"Performs the action that a row requests.\",\"inputs\":[{\"name\":\"event\",\"columns\":\"key:utf8,op:utf8,n:int64?\",\"key\":[\"key\"]}]",
                "\"outputs\":[{\"name\":\"out\",\"columns\":\"key:utf8,count:int64\"},{\"name\":\"late\"",
                "\"value\":\"1:count:int32,2:sum:int64,3:note:utf8?,4:last:list<utf8>?\",\"placed\":[1,2,3,4],\"version\":1",
                "\"name\":\"brief\",\"kind\":\"value\",\"form\":\"framed\",\"codec\":\"row\",\"value\":\"1:value:int64\",\"version\":1,\"ttl_ms\":3600000",
                "\"name\":\"seen\",\"kind\":\"map\",\"form\":\"hosted\",\"codec\":\"row\",\"value\":\"1:value:int64\",\"key\":\"utf8\"",
                "\"timers\":[{\"name\":\"wake\",\"kind\":\"event\"},{\"name\":\"tick\",\"kind\":\"processing\"}],\"requires\":[\"hosted_state\"]",
                "\"name\":\"rule\",\"columns\":\"country:utf8,most:int64\",\"broadcast\":true}",
                "\"broadcast_state\":[{\"name\":\"limits\",\"kind\":\"map\"",
                "\"name\":\"post\",\"type\":\"tests/counter\",\"doc\":\"Counts.\",\"inputs\":[{\"name\":\"messages\"",
                "add:list<struct<n:float64,weight:int64>>,remove:list<struct<n:float64,weight:int64>>,merge:list<binary>",
                "\"aggregate\":{\"removes\":true,\"merges\":true}",
                "\"graph\":{\"pipeline\":\"judged\",\"parallelism\":2,\"sources\":{\"events\":{\"topic\":\"events\",\"format\":\"json\",\"columns\":\"key:utf8,op:utf8,n:int64?\"",
                "parts:list<struct<name:utf8,at:timestamp?>>,numbers:map<utf8,list<int32>>,part:struct<name:utf8,at:timestamp?>?,`odd name`:int64")) {
            assertTrue(text.contains(part), part + " is not in " + text);
        }
    }
}
