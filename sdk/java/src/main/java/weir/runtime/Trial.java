package weir.runtime;

import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import weir.Address;
import weir.Kind;
import weir.runtime.Letter.Asked;
import weir.runtime.Letter.Received;

/** The host's side of a function in tests. It encodes objects as frames, and decodes responses into objects. */
public final class Trial {
    /** The generated class that knows all functions. */
    private static final String MAIN = "weir.generated.Main";

    /**
     * A row, or a timer that fires.
     *
     * @param row null for a timer
     * @param number the index of the input or timer
     * @param time the event time, or the timer's
     * @param kind the row's changelog kind
     * @param sequence the row's position in its topic
     * @param key its key; empty if the function has none
     */
    public record Cause(Object row, int number, long time, Kind kind, long sequence, List<Object> key) {}

    /** A row of an output. */
    public record Emitted(int output, Object row, long time, Kind kind) {}

    /** A change of state; a value of null removes it. */
    public record Write(int state, int slot, byte[] value) {}

    /** A change of a timer. */
    public record Change(int slot, int timer, boolean set, long at) {}

    /** The result of a call. */
    public record Answer(int consumed, String failure, List<Emitted> rows, List<Write> writes, List<Change> timers, byte[] bytes) {}

    /** A source of encoded state. */
    public interface States {
        byte[] of(int state, int slot);
    }

    private final Project project;
    private final Function function;
    private final Host host;
    private final Columns[] inputs;

    /** The function's manifest entry. */
    public final Map<String, Object> manifest;

    /** Finds a function of the project. */
    public Trial(String name, Host host) {
        this.host = host;
        project = project();
        Function[] functions = project.functions();
        function = Arrays.stream(functions).filter(f -> f.name.equals(name)).findFirst().orElseThrow(() -> {
            String all = String.join(", ", Arrays.stream(functions).map(f -> f.name).toList());
            return new IllegalArgumentException("unknown function " + name + "; available: " + all);
        });
        manifest = Json.members(Json.parse(function.manifest));
        inputs = new Columns[function.inputs.length];
        for (int i = 0; i < inputs.length; i++) {
            if (function.inputs[i] == null) {
                throw new IllegalArgumentException(name + " is a SQL or vectorized function: call its method directly");
            }
            inputs[i] = new Columns(function.inputs[i].columns);
        }
    }

    private static Project project() {
        try {
            return (Project) Class.forName(MAIN).getConstructor().newInstance();
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException("no compiled functions found: enable the annotation processor weir.processor.Processor", e);
        } catch (NoSuchMethodException | InstantiationException | IllegalAccessException | InvocationTargetException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns the manifest of the whole module. */
    public static String manifestOfAll() {
        return Instance.manifest(project());
    }

    /** Returns the types and names of the stateful functions. */
    public static Map<String, String> addresses() {
        Map<String, String> all = new LinkedHashMap<>();
        for (Function f : project().functions()) {
            Object type = Json.members(Json.parse(f.manifest)).get("type");
            if (type != null) {
                all.put((String) type, f.name);
            }
        }
        return all;
    }

    /** Returns an incoming message. The caller can be null. */
    public static Received message(Address to, Address caller, Object message) {
        Project project = project();
        return new Received(to.id(), caller == null ? null : caller.type(), caller == null ? null : caller.id(), Post.typename(project, message),
                Post.encode(project, message));
    }

    /** Returns the incoming response to a request. */
    public static Received answer(Address to, Asked request, int status, byte[] body, String error) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("handler", request.handler());
        all.put("status", (long) status);
        all.put("body", Types.BINARY.json(body));
        all.put("payload", Types.BINARY.json(request.payload()));
        all.put("error", error);
        return new Received(to.id(), null, null, Post.ANSWER, Json.write(all).getBytes(StandardCharsets.UTF_8));
    }

    /** The object of a message. */
    public static <M> M read(Class<M> type, byte[] value) {
        return Post.decode(project(), type, value);
    }

    /** Whether an input takes such rows. */
    public boolean takes(int input, Object row) {
        return function.inputs[input].type() == row.getClass();
    }

    /** The key of a row, as objects. */
    public List<Object> key(int input, Object row, List<String> columns) {
        Block b = block(input, List.of(row));
        Schema schema = new Schema(function.inputs[input].columns);
        List<Object> key = new ArrayList<>();
        for (int i = 0; i < columns.size(); i++) {
            key.add(function.key[i].read(b, schema.column(columns.get(i)), 0));
        }
        return key;
    }

    /** The time in a column of a row. */
    public long time(int input, Object row, String column) {
        int n = new Schema(function.inputs[input].columns).column(column);
        return n < 0 ? Abi.NO_TIME : block(input, List.of(row)).i64(n, 0);
    }

    @SuppressWarnings("unchecked") // rows of an input are of its type
    private Columns columns(int input, List<Object> rows) {
        Columns to = inputs[input];
        to.cut(0);
        for (Object row : rows) {
            ((Shape<Object>) function.inputs[input]).writeFields(to, 0, row);
        }
        return to;
    }

    private Block block(int input, List<Object> rows) {
        Buffer b = new Buffer();
        Columns c = columns(input, rows);
        c.store(b);
        Block block = new Block();
        block.open(b.bytes, 0, b.size, c.nodes());
        return block;
    }

    /** Opens the function on an instance of its own. */
    public Instance open(String config, Map<String, byte[]> assets) {
        Buffer b = new Buffer();
        b.container(Abi.KIND_OPEN, 3 + assets.size());
        String[] texts = {function.name, config, function.requires.trim().replace(' ', '\n')};
        int[] ids = {Abi.OPEN_FUNCTION, Abi.OPEN_CONFIG, Abi.OPEN_CAPABILITIES};
        for (int i = 0; i < ids.length; i++) {
            b.section(ids[i], 0, true);
            b.letters(texts[i]);
            b.end();
        }
        int n = 0;
        for (Map.Entry<String, byte[]> e : assets.entrySet()) {
            b.section(Abi.OPEN_ASSET, n++, false);
            int at = b.size;
            b.put32(0);
            b.letters(e.getKey());
            Memory.put32(b.bytes, at, b.size - at - 4);
            b.align();
            b.put(e.getValue(), 0, e.getValue().length);
            b.end();
        }
        Instance instance = new Instance(project, host);
        Buffer answer = instance.open(b.bytes, 0, b.size);
        Container c = new Container();
        c.open(answer.bytes, 0, answer.size, Abi.KIND_OPENED, -1);
        String refusal = c.text(Abi.OPENED_ERROR);
        if (!refusal.isEmpty()) {
            throw new IllegalArgumentException(function.name + ": " + refusal);
        }
        return instance;
    }

    /** Writes the frame of a call. */
    public byte[] encode(List<Cause> causes, List<List<Object>> slots, States states, long clock, long watermark, long seed, int maxOutput) {
        boolean rows = causes.get(0).row() != null;
        boolean keyed = function.key.length > 0 && !(rows && function.isBroadcast(causes.get(0).number()));
        Buffer b = new Buffer();
        b.container(Abi.KIND_CALL, 8 + function.states.length);
        b.section(Abi.CALL_CALL, 0, true);
        b.put64(clock);
        b.put64(watermark);
        b.put64(seed);
        for (int v : new int[] {causes.size(), slots.size(), 1, 0, 255, maxOutput, 0, 0, 0, 0}) {
            b.put32(v);
        }
        b.end();
        if (rows) {
            int input = causes.get(0).number();
            b.section(Abi.CALL_ROWS, input, true);
            columns(input, causes.stream().map(Cause::row).toList()).store(b);
            b.end();
            b.section(Abi.CALL_TIMES, 0, false);
            causes.forEach(c -> b.put64(c.time()));
            b.end();
            if (keyed) {
                b.section(Abi.CALL_SLOTS, 0, true);
                causes.forEach(c -> b.put32(slots.indexOf(c.key())));
                b.end();
            }
            if (function.requires.contains("positions")) {
                Columns meta = new Columns("partition:int32,sequence:int64,row:int32");
                for (Cause c : causes) {
                    meta.i32(0, 0);
                    meta.i64(1, c.sequence());
                    meta.i32(2, 0);
                }
                b.section(Abi.CALL_META, 0, false);
                meta.store(b);
                b.end();
            }
            if (function.requires.contains("changelog")) {
                b.section(Abi.CALL_KINDS, 0, true);
                causes.forEach(c -> b.put8(c.kind().ordinal()));
                b.end();
            }
        } else {
            b.section(Abi.CALL_CAUSES, 0, true);
            for (Cause c : causes) {
                b.put32((isEvent(c.number()) ? Abi.CAUSE_EVENT_TIMER : Abi.CAUSE_PROCESSING_TIMER) | c.number() << 16);
                b.put32(slots.indexOf(c.key()));
                b.put64(0);
                b.put64(c.time());
            }
            b.end();
        }
        if (keyed) {
            keys(slots, b);
            for (int i = 0; i < part("state").size(); i++) {
                if (isFramed(i)) {
                    framed(i, slots.size(), states, b);
                }
            }
        }
        return b.copy();
    }

    /** Returns a string that is equal for equal rows of the same output. */
    @SuppressWarnings("unchecked") // rows of an output are of its type
    public String encode(Emitted e) {
        Columns columns = new Columns(function.outputs[e.output()].columns);
        ((Shape<Object>) function.outputs[e.output()]).writeFields(columns, 0, e.row());
        Buffer b = new Buffer();
        columns.store(b);
        return e.output() + " " + Arrays.toString(b.copy());
    }

    /** The members of a list of the manifest. */
    public List<Map<String, Object>> part(String name) {
        return ((List<?>) manifest.getOrDefault(name, List.of())).stream().map(Json::members).toList();
    }

    /** Whether a timer is one of event time. */
    public boolean isEvent(int timer) {
        return part("timers").get(timer).get("kind").equals("event");
    }

    /** Whether a state is framed, which means that it is passed with each call. */
    public boolean isFramed(int state) {
        return part("state").get(state).get("form").equals("framed");
    }

    @SuppressWarnings("unchecked") // keys have the types of their columns
    private void keys(List<List<Object>> slots, Buffer to) {
        StringBuilder schema = new StringBuilder();
        for (int i = 0; i < function.key.length; i++) {
            schema.append(i == 0 ? "k" : ",k").append(i).append(':').append(function.key[i].name);
        }
        Columns keys = new Columns(schema.toString());
        for (List<Object> key : slots) {
            for (int i = 0; i < function.key.length; i++) {
                ((Type<Object>) function.key[i]).write(keys, i, key.get(i));
            }
        }
        to.section(Abi.CALL_KEYS, 0, true);
        keys.store(to);
        to.end();
    }

    private static void framed(int state, int slots, States states, Buffer to) {
        Columns values = new Columns("value:binary?");
        for (int slot = 0; slot < slots; slot++) {
            byte[] v = states.of(state, slot);
            if (v == null) {
                values.none(0);
            } else {
                values.binary(0, v, 0, v.length);
            }
        }
        to.section(Abi.CALL_STATE, state, true);
        values.store(to);
        to.end();
    }

    /** Makes a call. */
    public Answer call(Instance instance, byte[] frame) {
        Host.serve(host);
        byte[] bytes;
        try {
            bytes = instance.call(0, frame, 0, frame.length).copy();
        } finally {
            Host.serve(null);
        }
        return decode(bytes, frame);
    }

    /** Decodes an effects container of a call. */
    public Answer decode(byte[] bytes, byte[] frame) {
        Container c = new Container();
        c.open(bytes, 0, bytes.length, Abi.KIND_EFFECTS, -1);
        int result = c.find(Abi.EFFECTS_RESULT, 0);
        int consumed = Memory.get32(bytes, result);
        String failure = Memory.get32(bytes, result + 4) == Abi.STATUS_FAILED ? Objects.requireNonNullElse(c.text(Abi.EFFECTS_TEXT), "") : null;
        return new Answer(consumed, failure, emitted(c, frame), writes(c), changes(c), bytes);
    }

    private List<Emitted> emitted(Container c, byte[] frame) {
        Frame of = new Frame();
        of.open(frame, 0, frame.length, function);
        List<Emitted> all = new ArrayList<>();
        for (int output = 0; output < function.outputs.length; output++) {
            int at = c.find(Abi.EFFECTS_OUTPUT, output);
            if (at < 0) {
                continue;
            }
            Block b = new Block();
            b.open(c.bytes, at, c.size, new Schema(function.outputs[output].columns).nodes.size());
            int causes = c.find(Abi.EFFECTS_CAUSES, output);
            int times = c.find(Abi.EFFECTS_TIMES, output);
            int kinds = c.find(Abi.EFFECTS_KINDS, output);
            for (int i = 0; i < b.rows; i++) {
                long time = times < 0 ? of.time(Memory.get32(c.bytes, causes + 4 * i)) : Memory.get64(c.bytes, times + 8 * i);
                Kind kind = Kind.values()[kinds < 0 ? 0 : c.bytes[kinds + i]];
                all.add(new Emitted(output, function.outputs[output].readFields(b, 0, i), time, kind));
            }
        }
        return all;
    }

    private List<Write> writes(Container c) {
        List<Write> all = new ArrayList<>();
        for (int state = 0; state < function.states.length; state++) {
            int at = c.find(Abi.EFFECTS_STATE, state);
            if (at < 0) {
                continue;
            }
            Block b = new Block();
            b.open(c.bytes, at, c.size, 3);
            for (int i = 0; i < b.rows; i++) {
                all.add(new Write(state, b.i32(1, i), b.there(2, i) ? Types.BINARY.read(b, 2, i) : null));
            }
        }
        return all;
    }

    private static List<Change> changes(Container c) {
        int at = c.find(Abi.EFFECTS_TIMERS, 0);
        List<Change> all = new ArrayList<>();
        if (at < 0) {
            return all;
        }
        Block b = new Block();
        b.open(c.bytes, at, c.size, 6);
        for (int i = 0; i < b.rows; i++) {
            all.add(new Change(b.i32(1, i), b.i16(4, i), b.i8(3, i) == Abi.TIMER_OP_SET, b.i64(5, i)));
        }
        return all;
    }

    /** Whether an input is a broadcast input. */
    public boolean isBroadcast(int input) {
        return function.isBroadcast(input);
    }

    /** Decodes a stored value. Broadcast maps are numbered after the other states. */
    public Object value(int state, byte[] stored) {
        Stored in = new Stored();
        in.open(stored, 0, stored.length);
        return function.states[state].takeRow(in);
    }

    /** The key of a map's entry. */
    public Object keyOfMap(int state, byte[] key) {
        return function.keys[state].takeKey(key, 0, key.length);
    }
}
