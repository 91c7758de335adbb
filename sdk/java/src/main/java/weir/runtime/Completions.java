package weir.runtime;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import weir.Pending;
import weir.Suspended;

/** Passes the requests of one call to the host, and delivers the responses to their steps. */
final class Completions {
    static final byte[] EMPTY = {};

    /** A started step, which converts its response to a result. */
    abstract static class Step<T> implements Pending<T> {
        final Completions owner;
        int index;
        private int order; // of its completion
        private Exchange response;

        Step(Completions owner) {
            this.owner = owner;
        }

        abstract T result(Exchange completion);

        /** Returns false if the step has started again instead of completing. */
        boolean accept(Exchange completion) {
            return true;
        }

        /** Prepares the step for a wait. */
        void activate() {}

        /** Reacts to losing a race while the step is pending. */
        void lose() {}

        @Override
        public final T await() {
            activate();
            if (!owner.workflow) {
                return result(owner.response(index));
            }
            while (response == null) {
                owner.deliver();
            }
            return result(response);
        }
    }

    private final Operator operator;
    private final Host host;
    private final Frame frame;
    private final boolean workflow;
    private final Buffer key = new Buffer();
    private final Buffer encoded = new Buffer();
    private final byte[] next = new Exchange(EMPTY, "step", "next").encode();
    private Map<Integer, Step<?>> pending = new HashMap<>();
    private int requests;
    private int steps;
    private int completed;
    /** Whether the handler has waited for a missing response. It cannot send anything from then on. */
    boolean suspended;

    Completions(Operator operator, Opening opening, Frame frame) {
        this.operator = operator;
        this.frame = frame;
        host = opening.host;
        workflow = opening.function.manifest.contains("\"workflow\":{");
    }

    void begin() {
        if (steps > 0) {
            pending = new HashMap<>();
        }
        requests = 0;
        steps = 0;
        completed = 0;
        suspended = false;
    }

    long clock() {
        return frame.clock;
    }

    /** Issues any request, and returns its number. */
    int issue(byte[] request) {
        if (suspended) {
            throw new Suspended();
        }
        encoded.fill(request);
        host.append(Exchange.JOURNAL, 0, encoded);
        return requests++;
    }

    Exchange response(int number) {
        key.clear();
        key.put32(number);
        if (!host.get(Exchange.JOURNAL, 0, key, encoded)) {
            suspended = true;
            throw new Suspended();
        }
        return Exchange.decode(encoded.copy());
    }

    <T> Pending<T> start(Exchange request, Step<T> step) {
        issue(request.encode());
        step.index = steps++;
        pending.put(step.index, step);
        return step;
    }

    void withdraw(Step<?> step) {
        issue(new Exchange(EMPTY, "step", "withdraw", "index", step.index).encode());
        pending.remove(step.index);
    }

    /** Delivers the next completion of a workflow, and returns its step. */
    private Step<?> deliver() {
        operator.flush(encoded);
        Exchange completion = response(issue(next));
        frame.clock = Math.max(frame.clock, completion.number("time"));
        Step<?> step = pending.remove((int) completion.number("index"));
        if (step.accept(completion)) {
            step.response = completion;
            step.order = ++completed;
        }
        return step;
    }

    int race(List<? extends Pending<?>> contenders) {
        if (contenders.isEmpty()) {
            throw new IllegalArgumentException("a race requires at least one step");
        }
        Map<Step<?>, Integer> positions = new HashMap<>();
        Step<?> winner = null;
        int position = 0;
        for (Pending<?> contender : contenders) {
            if (!(contender instanceof Step<?> step)) {
                throw new IllegalArgumentException("a race accepts only steps that the handler has started");
            }
            positions.putIfAbsent(step, position++);
            step.activate();
            if (step.response != null && (winner == null || step.order < winner.order)) {
                winner = step;
            }
        }
        while (winner == null) {
            Step<?> step = deliver();
            if (step.response != null && positions.containsKey(step)) {
                winner = step;
            }
        }
        for (Pending<?> contender : contenders) {
            if (contender instanceof Step<?> step && pending.containsKey(step.index)) {
                step.lose();
            }
        }
        if (winner.response.text("code").equals("canceled")) {
            winner.await(); // throws, so that a canceled sleep does not look like an expired deadline
        }
        return positions.get(winner);
    }
}
