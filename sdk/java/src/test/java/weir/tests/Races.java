package weir.tests;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import weir.Address;
import weir.Context;
import weir.Egress;
import weir.Endpoint;
import weir.Message;
import weir.Name;
import weir.OnMessage;
import weir.Pending;
import weir.Signal;
import weir.StepException;
import weir.Steps;
import weir.Workflow;

/** A workflow that runs the script which its message names. */
final class Races {
    private Races() {}

    @Message("races/bid")
    record Bid(long n) {}

    @Message("races/bid")
    record InvalidBid(String n) {}

    @Workflow("races/racer")
    static void racer(String script, Steps steps, Context ctx, Signal<Bid> bids, Endpoint ledger, @Name("races/log") Egress<String> log) {
        Instant started = ctx.now();
        Consumer<Object> report = value -> log.send("", Duration.between(started, ctx.now()).toHours() + " " + value);
        switch (script) {
            case "order" -> {
                List<Pending<?>> both = List.of(steps.startSleep(Duration.ofHours(2)), bids.start(Duration.ofHours(1)));
                steps.sleepUntil(started.plus(Duration.ofHours(3)));
                report.accept(steps.race(both));
            }
            case "withdraw" -> {
                Pending<Bid> loser = bids.start(Duration.ofHours(5));
                report.accept(steps.race(loser, steps.startSleep(Duration.ofHours(1))));
                report.accept(bids.await(null).n());
                report.accept(outcome(loser));
            }
            case "cancel" -> {
                Pending<String> call = steps.startCall(new Address("races/racer", "bob"), "", String.class, null);
                report.accept(outcome(ledger.start("GET", "/charge", Map.of(), new byte[0])));
                report.accept(outcome(call));
                report.accept(ledger.get("/refund").status());
            }
            case "continue" -> {
                steps.publish(new Bid(7));
                steps.continueAsNew("");
            }
            default -> report.accept(outcome(steps.startSleep(Duration.ofHours(1))));
        }
    }

    private static String outcome(Pending<?> step) {
        try {
            step.await();
            return "done";
        } catch (StepException e) {
            return e.reason() + " " + e.effect();
        }
    }

    @OnMessage(value = "racer", readOnly = true)
    static void progress(byte[] request, Steps steps, @Name("races/log") Egress<String> log) {
        log.send("", String.valueOf(steps.progress(Bid.class)));
    }
}
