package cases.races;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import weir.Address;
import weir.Context;
import weir.Egress;
import weir.Endpoint;
import weir.Mail;
import weir.Message;
import weir.Name;
import weir.OnMessage;
import weir.Pending;
import weir.Signal;
import weir.State;
import weir.StepException;
import weir.Steps;
import weir.Workflow;

class Auctions {
    @Message
    record Amount(long n) {}

    @Message("conformance/bid")
    record Bid(long n) {}

    @Message("conformance/peek")
    record Peek() {}

    @Message
    record Event(String event, long n) {}

    @State
    static class Count {
        long n;
    }

    record Branch(String name, Iterator<Integer> pauses) {}

    @Workflow("conformance/courier")
    static void courier(Amount hours, Mail mail, Steps steps) {
        steps.sleep(Duration.ofHours(hours.n()));
        mail.reply(hours);
    }

    @Workflow("conformance/booking")
    static void booking(Amount hours, Mail mail, Steps steps) {
        Pending<Void> deadline = steps.startSleep(Duration.ofHours(10));
        Pending<Amount> trip = steps.startCall(new Address("conformance/courier", "trip"), hours, Amount.class, null);
        try {
            try {
                steps.race(deadline, trip);
            } catch (StepException canceled) {
                trip.await();
            }
        } catch (StepException e) {
            if (e.effect() == StepException.Effect.UNKNOWN) {
                steps.sleep(Duration.ofHours(1));
                mail.reply(new Event("undone", hours.n()));
            }
        }
    }

    @Workflow("conformance/auction")
    static void auction(Amount round, Count rounds, Mail mail, Steps steps, Context ctx, Signal<Bid> bids, Endpoint ledger,
            @Name("conformance/events") Egress<Event> events) {
        String id = mail.own().id();
        Instant started = ctx.now();
        Duration hour = Duration.ofHours(1);
        Consumer<String> reportHours = name -> events.send(id, new Event(name, (ctx.now().getEpochSecond() - started.getEpochSecond()) / 3600));

        rounds.n++;
        Pending<Void> deadline = steps.startSleepUntil(started.plusSeconds(2 * 3600));
        for (Pending<Bid> bid = bids.start(null); steps.race(bid, deadline) == 0; bid = bids.start(null)) {
            events.send(id, new Event("bid", bid.await().n() * round.n()));
            steps.publish(new Event("leading", bid.await().n()));
        }
        steps.sleep(hour); // a bid during this hour belongs to the next round
        if (round.n() == 1) {
            steps.continueAsNew(new Amount(2));
            return;
        }

        Pending<Amount> slow = steps.startCall(new Address("conformance/courier", "slow"), new Amount(5), Amount.class, null);
        Pending<Amount> fast = steps.startCall(new Address("conformance/courier", "fast"), new Amount(1), Amount.class, null);
        events.send(id, new Event("fastest", steps.race(slow, fast, steps.startSleep(Duration.ofHours(3)))));
        reportHours.accept("fast");
        slow.await();
        reportHours.accept("slow");

        interleave(steps, reportHours, List.of(new Branch("left", List.of(1, 2).iterator()), new Branch("right", List.of(2).iterator())));

        events.send(id, new Event("request", steps.race(steps.startSleep(hour), ledger.start("POST", "/sales", Map.of(), new byte[0]))));
        for (int i = 0; i < 40; i++) {
            steps.sleep(hour);
        }
        reportHours.accept("long");
        mail.reply(new Event("rounds", rounds.n));
    }

    private static void interleave(Steps steps, Consumer<String> report, List<Branch> all) {
        List<Branch> branches = new ArrayList<>(all);
        List<Pending<Void>> sleeps = new ArrayList<>();
        for (Branch branch : branches) {
            sleeps.add(steps.startSleep(Duration.ofHours(branch.pauses().next())));
        }
        while (!sleeps.isEmpty()) {
            int winner = steps.race(sleeps);
            sleeps.remove(winner).await();
            Branch branch = branches.remove(winner);
            report.accept(branch.name());
            if (branch.pauses().hasNext()) {
                branches.add(branch);
                sleeps.add(steps.startSleep(Duration.ofHours(branch.pauses().next())));
            }
        }
    }

    @OnMessage(value = "auction", readOnly = true)
    static void peek(Peek peek, Mail mail, Steps steps) {
        Event progress = steps.progress(Event.class);
        mail.reply(progress == null ? new Event("none", 0) : progress);
    }
}
