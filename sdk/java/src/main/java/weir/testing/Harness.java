package weir.testing;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.function.Predicate;
import weir.Kind;
import weir.Request;
import weir.Response;
import weir.runtime.Instance;
import weir.runtime.Json;
import weir.runtime.Letter.Received;
import weir.runtime.Trial;
import weir.runtime.Trial.Answer;
import weir.runtime.Trial.Cause;

/**
 * Runs one function in the test's process, so breakpoints work. The harness batches rows, stores state, advances
 * time and fires timers.
 *
 * <p>It splits batches, replaces instances and repeats calls at random, from a seed that a failure prints. The test
 * fails if a function keeps data outside of its state, such as in a static field.
 */
public final class Harness {
    /** The environment variable that sets the seed of every harness, to reproduce a failed test. */
    public static final String SEED = "WEIR_SEED";

    static final long NO_TIME = Long.MIN_VALUE;
    static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
    private static final int MOST_ROWS = 40;
    private static final int MOST_ROUNDS = 1_000_000;

    /** A workflow's handler that has started. Every replay repeats its first call. */
    record Handler(Received message, byte[] frame, List<List<Object>> slots, Replay replay, List<String> sent) {}

    private final String name;
    private final Desk desk = new Desk();
    private final Trial trial;
    private final StateStore store;
    private final Deque<Cause> waiting = new ArrayDeque<>();
    private final List<Trial.Emitted> emitted = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private final Map<String, byte[]> assets = new LinkedHashMap<>();
    private final Map<String, Function<Request, Response>> endpoints = new HashMap<>();
    private final long seed;
    private final Random random;
    private String config = "{}";
    private String eventTime;
    private long lateness = -1;
    private boolean settled;
    private boolean broadcasting; // the rows are broadcast
    private int maxOutput = 8 << 20;
    private boolean asked;
    private int reported; // the failures that drain has seen
    private Instance instance;
    private long clock = micros(START);
    private long watermark = NO_TIME;
    private long newest = NO_TIME;
    private long sent;

    /** Finds a function of the project by its name. */
    public Harness(String function) {
        name = function;
        trial = new Trial(function, desk);
        store = new StateStore(trial);
        String given = System.getenv(SEED);
        seed = given == null ? new Random().nextLong() >>> 1 : Long.parseLong(given);
        random = new Random(seed);
    }

    static long micros(Instant t) {
        return t.getEpochSecond() * 1_000_000 + t.getNano() / 1000;
    }

    private static Instant instant(long micros) {
        return Instant.ofEpochSecond(Math.floorDiv(micros, 1_000_000L), Math.floorMod(micros, 1_000_000L) * 1000);
    }

    /** Sets the function's configuration, in JSON. */
    public Harness config(String json) {
        config = json;
        return this;
    }

    /** Adds an asset. */
    public Harness asset(String file, byte[] bytes) {
        assets.put(file, bytes);
        return this;
    }

    /**
     * Answers the requests to an endpoint. A request's URL is its path. A response with an error stands for a request that
     * failed in all of its attempts.
     */
    public Harness endpoint(String endpoint, Function<Request, Response> respond) {
        endpoints.put(endpoint, respond);
        return this;
    }

    /** Sets the event-time column. */
    public Harness eventTime(String column) {
        eventTime = column;
        return this;
    }

    /** Generates watermarks like a source: they trail the newest event time and advance at random points. */
    public Harness lateness(Duration most) {
        lateness = most.toNanos() / 1000;
        return this;
    }

    /** Disables randomization. All rows that were sent go to one call on one instance. */
    public Harness settled() {
        settled = true;
        return this;
    }

    /** Sets the size limit of a call's effects. */
    public Harness maxOutput(int bytes) {
        maxOutput = bytes;
        return this;
    }

    /** Queues rows for the input that accepts their type. They are processed when you read a result or advance time. */
    public void send(Object... rows) {
        for (Object row : rows) {
            queue(input(row), row, NO_TIME, Kind.INSERT);
        }
    }

    /** Sends rows to the input of that name. */
    public void sendTo(String input, Object... rows) {
        for (Object row : rows) {
            queue(number("inputs", input), row, NO_TIME, Kind.INSERT);
        }
    }

    /** Sends rows with an event time. */
    public void sendAt(Instant time, Object... rows) {
        for (Object row : rows) {
            queue(input(row), row, micros(time), Kind.INSERT);
        }
    }

    /** Sends rows of a changelog. */
    public void sendKind(Kind kind, Object... rows) {
        for (Object row : rows) {
            queue(input(row), row, NO_TIME, kind);
        }
    }

    private int input(Object row) {
        int found = -1;
        for (int i = 0; i < trial.part("inputs").size(); i++) {
            if (trial.takes(i, row)) {
                if (found >= 0) {
                    throw new IllegalArgumentException("several inputs of " + name + " take " + row.getClass().getSimpleName() + ": use sendTo");
                }
                found = i;
            }
        }
        if (found < 0) {
            throw new IllegalArgumentException("no input of " + name + " takes " + row.getClass().getName());
        }
        return found;
    }

    private int number(String part, String of) {
        List<Map<String, Object>> all = trial.part(part);
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).get("name").equals(of)) {
                return i;
            }
        }
        throw new IllegalArgumentException(name + " has no " + of + " among its " + part);
    }

    private void queue(int input, Object row, long time, Kind kind) {
        List<?> columns = (List<?>) trial.part("inputs").get(input).getOrDefault("key", List.of());
        List<Object> key = trial.key(input, row, columns.stream().map(Object::toString).toList());
        long own = time == NO_TIME && eventTime != null ? trial.time(input, row, eventTime) : time;
        waiting.add(new Cause(row, input, own, kind, ++sent, key));
    }

    /** Advances event time and fires the timers that are due. */
    public void advance(Instant to) {
        flush();
        if (micros(to) < watermark) {
            throw new IllegalArgumentException("event time cannot move backward from " + instant(watermark) + " to " + to);
        }
        watermark = micros(to);
        fire();
    }

    /** Advances processing time and fires the timers that are due. */
    public void advanceClock(Duration by) {
        flush();
        clock += by.toNanos() / 1000;
        fire();
    }

    /** Ends the input and fires all event-time timers. */
    public void finish() {
        flush();
        watermark = Long.MAX_VALUE;
        fire();
    }

    /** Returns the rows of an output. */
    public <T> List<T> rows(String output, Class<T> type) {
        return emitted(output, type).stream().map(Emitted::row).toList();
    }

    /** Returns the rows of an output with their times and kinds. */
    public <T> List<Emitted<T>> emitted(String output, Class<T> type) {
        look();
        int number = number("outputs", output);
        List<Emitted<T>> all = new ArrayList<>();
        for (Trial.Emitted e : emitted) {
            if (e.output() == number) {
                all.add(new Emitted<>(type.cast(e.row()), e.time() == NO_TIME ? null : instant(e.time()), e.kind()));
            }
        }
        return all;
    }

    /** Sets the clock and handles a message. */
    void deliver(long at, Object message) {
        clock = at;
        send(message);
        flush();
    }

    /** Removes and returns the output. A failure is passed to the caller, and counts as expected if that returns true. */
    List<Trial.Emitted> drain(Predicate<String> caller) {
        if (failures.size() > reported && caller.test(failures.get(reported))) {
            failures.remove(reported);
        }
        reported = failures.size();
        look();
        List<Trial.Emitted> all = List.copyOf(emitted);
        emitted.clear();
        return all;
    }

    boolean isWorkflow() {
        return trial.manifest.containsKey("workflow");
    }

    /** Reports whether a workflow lists a type name among its signals or read-only handlers. */
    boolean declares(String list, String typename) {
        return ((List<?>) Json.members(trial.manifest.get("workflow")).get(list)).contains(typename);
    }

    Handler start(long at, Received message) {
        clock = at;
        send(message);
        List<Cause> cause = List.of(waiting.remove());
        return new Handler(message, encode(cause), slotsOf(cause), new Replay(endpoints, false), new ArrayList<>());
    }

    void rejectSignal(String reason) {
        failures.add("invalid signal: " + reason);
        reported = failures.size();
    }

    /** Runs a handler on a fresh instance and keeps its new output. It returns false if the handler has failed. */
    boolean replay(long at, Handler handler) {
        clock = at;
        Answer answer = call(handler.frame(), handler.slots(), true, handler.replay());
        if (answer.failure() != null && !handler.replay().abandoned) {
            failures.add(answer.failure());
            return false;
        }
        if (!handler.replay().isSuspended() && !handler.replay().readOnly) {
            take(answer, handler.slots());
        }
        emitted.clear();
        List<String> omitted = new ArrayList<>(handler.sent());
        for (Trial.Emitted e : answer.rows()) {
            String encoded = trial.encode(e);
            if (!omitted.remove(encoded)) {
                handler.sent().add(encoded);
                emitted.add(e);
            }
        }
        if (!omitted.isEmpty() || !handler.replay().omitted.isEmpty()) {
            throw new AssertionError(name + " diverged on replay: it did not repeat its earlier steps and messages" + again());
        }
        return true;
    }

    /** Returns the state of a key, or null: {@code h.state("seen", Seen.class, "ann")}. */
    public <T> T state(String state, Class<T> type, Object... key) {
        look();
        byte[] v = store.find(key, clock).framed.get(number("state", state));
        return v == null ? null : type.cast(trial.value(number("state", state), v));
    }

    /** Returns the entries of a key's map. For broadcast state, pass no key. */
    public Map<Object, Object> entries(String state, Object... key) {
        look();
        boolean shared = key.length == 0;
        int number = number(shared ? "broadcast_state" : "state", state);
        int type = shared ? trial.part("state").size() + number : number;
        Map<Object, Object> all = new LinkedHashMap<>();
        (shared ? store.broadcast : store.find(key, clock)).hosted(number).forEach((k, v) -> all.put(trial.keyOfMap(type, k), trial.value(type, v)));
        return all;
    }

    /** Returns the elements of a key's list. */
    public List<Object> elements(String state, Object... key) {
        look();
        int number = number("state", state);
        return store.find(key, clock).hosted(number).values().stream().map(v -> trial.value(number, v)).toList();
    }

    /** Returns the times for which a key's timer is set. */
    public List<Instant> timers(String timer, Object... key) {
        look();
        int number = number("timers", timer);
        return store.find(key, clock).timers.stream().filter(a -> a.timer() == number).map(a -> instant(a.at())).toList();
    }

    /** Returns the failures so far. If you expect a failure, call this first: other accessors throw on a failure. */
    public List<String> failures() {
        flush();
        asked = true;
        return failures;
    }

    /** Returns the log lines with their levels, such as {@code info: three visits}. */
    public List<String> logs() {
        look();
        return desk.logs;
    }

    /** Returns the value of a metric. */
    public double metric(String metric) {
        look();
        return desk.metrics.getOrDefault(metric, 0.0);
    }

    private void look() {
        flush();
        if (!asked && !failures.isEmpty()) {
            throw new AssertionError(failures.size() + " rows or timers failed; the first: " + failures.get(0)
                    + " (call failures() first if the test expects this)" + again());
        }
    }

    private String again() {
        return "; to reproduce this run, set " + SEED + "=" + seed;
    }

    private void flush() {
        while (!waiting.isEmpty()) {
            int input = waiting.peek().number();
            int n = settled ? Integer.MAX_VALUE : 1 + random.nextInt(MOST_ROWS);
            List<Cause> batch = new ArrayList<>();
            while (!waiting.isEmpty() && waiting.peek().number() == input && batch.size() < n) {
                batch.add(waiting.poll());
                newest = Math.max(newest, batch.get(batch.size() - 1).time());
            }
            run(batch);
            fire();
            if (lateness >= 0 && newest != NO_TIME && (settled || random.nextInt(3) > 0)) {
                watermark = Math.max(watermark, newest - lateness - 1);
                fire();
            }
        }
    }

    /** Fires the earliest due timer of each key, until none is due. */
    private void fire() {
        for (int round = 0; round < MOST_ROUNDS; round++) {
            List<Cause> due = store.dueTimers(watermark, clock);
            if (due.isEmpty()) {
                return;
            }
            due.sort(Comparator.comparingLong(Cause::time));
            List<Cause> batch = settled ? due : due.subList(0, 1 + random.nextInt(due.size()));
            batch.forEach(store::removeTimer);
            run(batch);
        }
        throw new AssertionError("timers of " + name + " are in an infinite loop: a handler sets a timer that is due immediately" + again());
    }

    private void run(List<Cause> batch) {
        List<Cause> left = batch;
        broadcasting = batch.get(0).row() != null && trial.isBroadcast(batch.get(0).number());
        boolean awaits = trial.manifest.containsKey("endpoints");
        while (!left.isEmpty()) {
            List<Cause> causes = awaits ? left.subList(0, 1) : left; // a call that can await has one cause
            List<List<Object>> slots = slotsOf(causes);
            byte[] frame = encode(causes);
            Replay replay = new Replay(endpoints, true);
            Answer answer = call(frame, slots, !settled && random.nextInt(4) == 0, replay);
            if (!settled && (awaits || random.nextInt(3) == 0)
                    && !(Arrays.equals(answer.bytes(), call(frame, slots, true, replay).bytes()) && replay.omitted.isEmpty())) {
                throw new AssertionError(name + " returned a different result when it was called again: it keeps data outside of its state,"
                        + " such as in a static field, or uses randomness other than Context.random" + again());
            }
            take(answer, slots);
            int done = answer.consumed();
            if (answer.failure() != null) {
                failures.add(answer.failure());
                done++;
            }
            left = left.subList(done, left.size());
        }
    }

    private static List<List<Object>> slotsOf(List<Cause> causes) {
        return causes.stream().map(Cause::key).filter(k -> !k.isEmpty()).distinct().toList();
    }

    private byte[] encode(List<Cause> causes) {
        List<List<Object>> slots = slotsOf(causes);
        slots.forEach(k -> store.prepare(k, clock));
        return trial.encode(causes, slots, (state, slot) -> store.get(slots.get(slot)).framed.get(state), clock, watermark, random.nextInt(), maxOutput);
    }

    private Answer call(byte[] frame, List<List<Object>> slots, boolean fresh, Replay replay) {
        if (fresh || instance == null) {
            instance = trial.open(config, assets);
        }
        desk.begin((state, slot) -> (slot < 0 ? store.broadcast : store.get(slots.get(slot))).hosted(state), clock, broadcasting, replay);
        Answer answer = trial.call(instance, frame);
        if (answer.failure() == null || replay.abandoned) {
            answer.rows().addAll(0, replay.flushed.stream().flatMap(effects -> trial.decode(effects, frame).rows().stream()).toList());
        }
        return answer;
    }

    private void take(Answer answer, List<List<Object>> slots) {
        desk.end(answer.consumed());
        emitted.addAll(answer.rows());
        store.apply(answer, slots, clock);
    }
}
