package weir.testing;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import weir.Address;
import weir.runtime.Letter.Asked;
import weir.runtime.Letter.Given;
import weir.runtime.Letter.Received;
import weir.runtime.Letter.Sent;
import weir.runtime.Trial;

/**
 * Runs all stateful functions of a project together, in virtual time, and delivers their messages.
 *
 * <pre>{@code
 * Application app = new Application();
 * app.send(new Address("shop/visitor", "ann"), new Visit("/"));
 * app.advance(Duration.ofMinutes(30));
 * assertEquals(List.of(new Told<>("ann", new Visits(1))), app.egress("shop/sessions", Visits.class));
 * }</pre>
 */
public final class Application {
    /**
     * A message that was sent to an egress.
     *
     * @param key the key, or an empty string
     * @param message the message
     * @param <M> the message type
     */
    public record Told<M>(String key, M message) {}

    /** A message in flight to an address. */
    private record Parcel(Address to, Received message) {}

    /** A delayed message. */
    private record Waiting(long at, Address sender, String token, Parcel parcel) {}

    /** An HTTP request and its sender. */
    private record Asking(Address by, Asked request) {}

    private static final byte AFTER = 1;
    private static final byte CANCEL = 2;
    private static final int MOST = 1_000_000;

    private final Map<String, Harness> functions = new LinkedHashMap<>();
    private final List<Waiting> waiting = new ArrayList<>();
    private final List<Given> given = new ArrayList<>();
    private final List<Parcel> outside = new ArrayList<>();
    private final Deque<Asking> asking = new ArrayDeque<>();
    private final Deque<Parcel> queue = new ArrayDeque<>();
    private final Workflows workflows = new Workflows(this);
    long clock = Harness.micros(Harness.START);

    /** Finds the project's functions. */
    public Application() {
        Trial.addresses().forEach((type, name) -> functions.put(type, new Harness(name)));
    }

    /** Returns the harness of a function type, for its configuration, assets, state and logs. */
    public Harness function(String type) {
        Harness h = functions.get(type);
        if (h == null) {
            throw new IllegalArgumentException("unknown function type " + type + "; available: " + String.join(", ", functions.keySet()));
        }
        return h;
    }

    /** Delivers an external message and all messages that result from it. */
    public void send(Address to, Object message) {
        send(to, message, null);
    }

    /** Delivers a message with the given sender. */
    public void send(Address to, Object message, Address caller) {
        deliver(new Parcel(to, Trial.message(to, caller, message)));
    }

    /** Advances the clock through the delayed messages, sleeps and timeouts that are due. */
    public void advance(Duration by) {
        long end = clock + by.toNanos() / 1000;
        while (true) {
            Waiting next = null;
            for (Waiting w : waiting) {
                if (w.at() <= end && (next == null || w.at() < next.at())) {
                    next = w;
                }
            }
            if (next == null) {
                clock = end;
                return;
            }
            waiting.remove(next);
            clock = next.at();
            deliver(next.parcel());
        }
    }

    /** Returns the messages that were sent to an egress. */
    public <M> List<Told<M>> egress(String name, Class<M> type) {
        List<Told<M>> all = new ArrayList<>();
        for (Given g : given) {
            if (g.egress().equals(name)) {
                all.add(new Told<>(g.key() == null ? "" : Trial.read(String.class, g.key()), Trial.read(type, g.value())));
            }
        }
        return all;
    }

    /** Returns the messages to an address that the project does not define, such as replies to the test. */
    public <M> List<M> sent(Address to, Class<M> type) {
        return outside.stream().filter(p -> p.to().equals(to)).map(p -> Trial.read(type, p.message().value())).toList();
    }

    /** Returns the URLs of the pending HTTP requests. */
    public List<String> requests() {
        return asking.stream().map(a -> a.request().url()).toList();
    }

    /** Answers the oldest pending request. */
    public void answer(int status, byte[] body) {
        Asking first = asking.remove();
        deliver(new Parcel(first.by(), Trial.answer(first.by(), first.request(), status, body, "")));
    }

    /** Describes the pending steps of an address: "sleep", "signal TYPENAME", "call to ADDRESS" or "request to ENDPOINT". */
    public List<String> awaiting(Address of) {
        return workflows.awaiting(of);
    }

    /** Leaves the requests to an endpoint unanswered, so that they can lose a race or be canceled. */
    public void holdRequests(String endpoint) {
        workflows.hold(endpoint);
    }

    /** Answers the pending and all later requests to an endpoint. */
    public void releaseRequests(String endpoint) {
        workflows.release(endpoint);
        settle();
    }

    /**
     * Cancels the suspended handler of an address and its child workflows, like {@code weir function workflow cancel}. A
     * handler is canceled at most once. The effect of its pending calls and requests is unknown.
     */
    public void cancel(Address of) {
        workflows.cancel(of);
        settle();
    }

    boolean isWorkflow(String type) {
        return functions.containsKey(type) && functions.get(type).isWorkflow();
    }

    private void deliver(Parcel first) {
        queue.add(first);
        settle();
    }

    private void settle() {
        for (int n = 0; !queue.isEmpty(); n++) {
            if (n == MOST) {
                throw new AssertionError("the functions are in an infinite message loop; the next message is for " + queue.peek().to());
            }
            Parcel p = queue.remove();
            Harness function = functions.get(p.to().type());
            if (p.to().type().equals(Workflows.STEP) && p.to().id().startsWith("w/")) {
                workflows.deliverToStep(p.to(), p.message());
            } else if (function == null) {
                outside.add(p);
            } else if (function.isWorkflow()) {
                workflows.receive(p.to(), p.message());
            } else {
                function.deliver(clock, p.message());
                collect(p.to(), p.message());
            }
        }
    }

    /** Takes the output of a message's handler. If the message is a workflow's call, a failure goes to that workflow. */
    void collect(Address at, Received handled) {
        for (Trial.Emitted e : function(at.type()).drain(reason -> workflows.reject(handled, reason))) {
            if (e.row() instanceof Given g) {
                given.add(g);
            } else if (e.row() instanceof Asked a) {
                asking.add(new Asking(at, a));
            } else {
                post(at, (Sent) e.row());
            }
        }
    }

    private void post(Address sender, Sent s) {
        if (s.token() != null) { // the new message replaces the pending one
            waiting.removeIf(w -> w.sender().equals(sender) && s.token().equals(w.token()));
        }
        Address to = new Address(s.type(), s.id());
        if (s.op() == AFTER) {
            postAt(clock + s.delayMs() * 1000, to, sender, s.typename(), s.value(), s.token());
        } else if (s.op() != CANCEL) {
            post(to, sender, s.typename(), s.value());
        }
    }

    void post(Address to, Address sender, String typename, byte[] value) {
        queue.add(parcel(to, sender, typename, value));
    }

    void postAt(long time, Address to, Address sender, String typename, byte[] value, String token) {
        waiting.add(new Waiting(time, sender, token, parcel(to, sender, typename, value)));
    }

    private static Parcel parcel(Address to, Address sender, String typename, byte[] value) {
        return new Parcel(to, new Received(to.id(), sender == null ? null : sender.type(), sender == null ? null : sender.id(), typename, value));
    }
}
