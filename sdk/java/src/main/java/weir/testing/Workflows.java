package weir.testing;

import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import weir.Address;
import weir.runtime.Exchange;
import weir.runtime.Letter.Received;
import weir.testing.Replay.Step;

/** The part of an {@link Application} that suspends and resumes the handlers of workflows. */
final class Workflows {
    /** The type of the addresses at which steps receive their outcomes. A callee sees one as its caller. */
    static final String STEP = "io.weir/call";

    /** The type of the message with which a canceled call cancels a child workflow. */
    private static final String CANCEL_CALL = "io.weir/cancel-call";
    private static final byte[] EMPTY = {};

    /** One address of a workflow. */
    private static final class Instance {
        final Deque<Received> mailbox = new ArrayDeque<>();
        final List<Received> signals = new ArrayList<>();
        Harness.Handler running;
    }

    private record Owned(Address owner, Step step) {}

    private final Application app;
    private final Map<Address, Instance> instances = new HashMap<>();
    private final Map<Address, Owned> pending = new LinkedHashMap<>(); // by the step's own address
    private final Set<String> held = new HashSet<>(); // the endpoints that do not respond
    private int started;

    Workflows(Application app) {
        this.app = app;
    }

    private List<Address> stepsOf(Address owner) {
        return pending.keySet().stream().filter(own -> pending.get(own).owner().equals(owner)).toList();
    }

    private static Address caller(Received m) {
        return m.callerType() == null ? null : new Address(m.callerType(), m.callerId());
    }

    List<String> awaiting(Address of) {
        return stepsOf(of).stream().map(own -> pending.get(own).step().toString()).toList();
    }

    void hold(String endpoint) {
        held.add(endpoint);
    }

    void release(String endpoint) {
        held.remove(endpoint);
        for (Owned step : List.copyOf(pending.values())) {
            if (offer(step.owner())) {
                resume(step.owner());
            }
        }
    }

    void cancel(Address of) {
        if (stepsOf(of).isEmpty() || journal(of).canceled || !journal(of).abandoned) {
            return;
        }
        journal(of).canceled = true;
        for (Address own : stepsOf(of)) {
            Step step = pending.get(own).step();
            if (app.isWorkflow(step.request.text("type"))) {
                app.post(callee(step), own, CANCEL_CALL, EMPTY);
            }
            boolean sent = step.kind().isEmpty() || step.kind().equals("call");
            String error = step + ": the workflow was canceled" + (sent ? " (effect: unknown)" : "");
            complete(own, new Exchange(EMPTY, "code", "canceled", "error", error, "effect", sent ? "unknown" : null));
        }
        resume(of);
    }

    private Replay journal(Address of) {
        return instances.get(of).running.replay();
    }

    private static Address callee(Step call) {
        return new Address(call.request.text("type"), call.request.text("id"));
    }

    void receive(Address at, Received m) {
        Harness h = app.function(at.type());
        Instance instance = instances.computeIfAbsent(at, a -> new Instance());
        if (m.typename().equals(CANCEL_CALL)) {
            instance.mailbox.removeIf(queued -> caller(m).equals(caller(queued)));
            if (instance.running != null && caller(m).equals(caller(instance.running.message()))) {
                cancel(at);
            }
        } else if (h.declares("read_only", m.typename())) {
            Harness.Handler handler = h.start(app.clock, m);
            handler.replay().readOnly = true;
            if (instance.running != null) {
                handler.replay().progress = journal(at).progress;
            }
            h.replay(app.clock, handler);
            app.collect(at, m);
        } else if (h.declares("signals", m.typename())) {
            instance.signals.add(m);
            if (offer(at)) {
                resume(at);
            }
        } else if (isAwaitedBy(at, m)) {
            reject(m, "call cycle: " + at.type() + "/" + at.id() + " is suspended until this call returns");
        } else {
            instance.mailbox.add(m);
            if (instance.running == null) {
                resume(at);
            }
        }
    }

    /** Reports whether one of an address's own pending calls has led to a message. */
    private boolean isAwaitedBy(Address at, Received m) {
        Owned call = pending.get(caller(m));
        return call != null && (call.owner().equals(at) || isAwaitedBy(at, instances.get(call.owner()).running.message()));
    }

    /** Fails the call that has sent a message. It returns false if no workflow awaits the reply. */
    boolean reject(Received m, String reason) {
        boolean awaited = pending.containsKey(caller(m));
        if (awaited) {
            app.post(caller(m), null, "", reason.getBytes(StandardCharsets.UTF_8));
        }
        return awaited;
    }

    /** Completes a step with a reply. A message without a sender is a rejection, and one from the step itself marks the end of its time. */
    void deliverToStep(Address own, Received m) {
        Owned call = pending.get(own);
        if (call == null) {
            return; // a second reply, or the timeout of a step that has ended
        }
        if (caller(m) == null) {
            complete(own, new Exchange(EMPTY, "code", "failed", "error", call.step() + ": " + new String(m.value(), StandardCharsets.UTF_8)));
        } else if (!caller(m).equals(own) || m.typename().equals("sleep")) {
            complete(own, outcome(m));
        } else {
            complete(own, new Exchange(EMPTY, "code", "timeout", "error", call.step() + ": timed out"));
        }
        resume(call.owner());
    }

    private static Exchange outcome(Received m) {
        return new Exchange(m.value() == null ? EMPTY : m.value(), "typename", m.typename());
    }

    /** Completes a step with the oldest awaited signal, or else answers the requests. It reports whether any step has completed. */
    private boolean offer(Address at) {
        List<Address> steps = stepsOf(at);
        for (Received m : instances.get(at).signals) {
            for (Address own : steps) {
                if (pending.get(own).step().toString().equals("signal " + m.typename())) {
                    instances.get(at).signals.remove(m);
                    complete(own, outcome(m));
                    return true;
                }
            }
        }
        for (Address own : steps) {
            Step step = pending.get(own).step();
            if (step.kind().isEmpty() && !held.contains(step.request.text("endpoint"))) {
                complete(own, journal(at).respond(step));
            }
        }
        return stepsOf(at).size() < steps.size();
    }

    private void complete(Address own, Exchange response) {
        Owned call = pending.remove(own);
        response.head.put("time", app.clock);
        journal(call.owner()).complete(call.step(), response);
    }

    /** Runs the handlers of an address until one must wait or the mailbox is empty. */
    private void resume(Address at) {
        Instance instance = instances.get(at);
        Harness h = app.function(at.type());
        while (instance.running != null || !instance.mailbox.isEmpty()) {
            Harness.Handler handler = instance.running != null ? instance.running : h.start(app.clock, instance.mailbox.remove());
            Replay journal = handler.replay();
            Received m = handler.message();
            instance.running = null;
            if (!replay(at, handler)) {
                continue;
            }
            if (journal.isSuspended()) {
                instance.running = handler;
                if (!offer(at)) {
                    return;
                }
            } else if (journal.successor != null) {
                Exchange next = journal.successor;
                instance.running = h.start(app.clock, new Received(m.id(), m.callerType(), m.callerId(), next.text("typename"), next.body));
                journal(at).progress = journal.progress;
            }
        }
    }

    /** Runs a handler once, and starts and ends its steps. It returns false if the handler has failed. */
    private boolean replay(Address at, Harness.Handler handler) {
        Replay journal = handler.replay();
        boolean succeeded = app.function(at.type()).replay(app.clock, handler);
        if (!succeeded) {
            stepsOf(at).forEach(pending::remove);
        }
        app.collect(at, handler.message());
        for (Step step : journal.issued) {
            if (succeeded && !step.started) {
                start(at, journal, step);
            }
        }
        pending.values().removeIf(p -> p.owner().equals(at) && (p.step().withdrawn || !journal.abandoned && !p.step().kind().isEmpty()));
        return succeeded;
    }

    private void start(Address owner, Replay journal, Step step) {
        Address own = new Address(STEP, "w/" + ++started);
        Exchange r = step.request;
        step.started = true;
        pending.put(own, new Owned(owner, step));
        if (step.kind().equals("call")) {
            app.post(callee(step), own, r.text("typename"), r.body);
        }
        if (r.head.containsKey("invalid")) {
            app.function(owner.type()).rejectSignal(r.text("invalid"));
            step.due = journal.issued.get((int) r.number("index")).due;
        } else if (r.head.containsKey("ms")) {
            step.due = app.clock + r.number("ms") * 1000;
        } else if (r.head.containsKey("until")) {
            step.due = r.number("until");
        }
        if (step.due != null) {
            app.postAt(Math.max(step.due, app.clock), own, own, step.kind(), EMPTY, null);
        }
    }
}
