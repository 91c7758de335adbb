package weir.runtime;

import java.time.Instant;
import java.util.Arrays;
import weir.Context;
import weir.Suspended;

/**
 * An open function, which decodes calls, invokes its handlers and encodes their effects. The processor generates a
 * subclass per function, with a field for each parameter of the handlers.
 */
public abstract class Operator {
    private static final int MAX_TEXT = 1024;
    private static final String TIMERS = "cause:int32,slot:int32,kind:int8,op:int8,timer:int16,time:int64";

    /** The rows of the call. */
    protected final Block in = new Block();
    private final Opening opening;
    private final int[] nodes; // of each input
    private final Frame frame = new Frame();
    private final Now now;
    final Completions completions;
    private final Journal journal;
    private final Columns timers = new Columns(TIMERS);
    private Port<?>[] ports = {};
    private Kept<?>[] kept = {};
    private int[] timersOf = {}; // the cause of each change
    private int tables = 128; // the maximum size of a response's tables
    int cause;
    int slot;
    int row;
    private long most;

    @SuppressWarnings("this-escape") // Now and Completions only store the reference
    protected Operator(Opening opening) {
        this.opening = opening;
        Function f = opening.function;
        nodes = new int[f.inputs.length];
        for (int i = 0; i < nodes.length; i++) {
            nodes[i] = f.inputs[i] == null ? 0 : new Schema(f.inputs[i].columns).nodes.size();
        }
        now = new Now(this, frame, f.key);
        completions = new Completions(this, opening, frame);
        journal = new Journal(completions, opening.project);
    }

    /** Processes the row at an index of the block. */
    protected void row(int input, int i) throws Throwable {}

    /** Processes rows of the block as whole columns, in a vectorized function. */
    protected void columns(int from, int n) throws Throwable {}

    /** Requires one value per row. */
    protected static void sized(int n, String column, int length) {
        if (length != n) {
            throw new IllegalArgumentException("the column " + column + " has " + length + " values for " + n + " rows");
        }
    }

    /** Handles a timer that fires. */
    protected void timer(int number, Instant at) throws Throwable {}

    // Factories of generated fields.

    protected final Context context() {
        return now;
    }

    protected final Journal journal() {
        return journal;
    }

    /** Creates an output with the columns of the shape or of the schema string. */
    protected final <T> Port<T> output(int number, Shape<T> shape, String columns) {
        Port<T> port = new Port<>(this, frame, number, shape, columns);
        ports = Arrays.copyOf(ports, ports.length + 1);
        ports[ports.length - 1] = port;
        tables += 96 + 64 * port.columns.nodes();
        return port;
    }

    /** Creates framed state. Plain state is passed to handlers as an object that they modify. */
    protected final <T> Kept<T> state(int number, String name, int maxBytes, boolean plain, Type<T> type) {
        Kept<T> state = new Kept<>(this, frame, number, name, maxBytes, plain, type);
        kept = Arrays.copyOf(kept, kept.length + 1);
        kept[kept.length - 1] = state;
        tables += 192;
        return state;
    }

    protected final <K, V> RemoteMap<K, V> map(int number, boolean shared, Type<K> key, Type<V> value) {
        return new RemoteMap<>(this, opening.host, number, shared, key, value);
    }

    /** Creates the mailbox of a stateful function that handles these message types. */
    protected final Post post(String type, Port<Letter.Sent> sent, String... handled) {
        return new Post(this, opening.project, type, sent, handled);
    }

    protected final <T> RemoteList<T> list(int number, Type<T> type) {
        return new RemoteList<>(this, opening.host, number, type);
    }

    protected final Clock timer(int number, boolean event) {
        tables += 256;
        return new Clock(this, number, event);
    }

    protected final <T> T config(Shape<T> shape) {
        return shape.of(Json.parse(opening.config), "config");
    }

    protected final byte[] asset(String name) {
        byte[] file = opening.assets.get(name);
        if (file == null) {
            throw new IllegalArgumentException("the asset " + name + " is missing: add it to the module's assets");
        }
        return file;
    }

    protected final String assetText(String name) {
        byte[] file = asset(name);
        return Texts.read(file, 0, file.length);
    }

    /** Aborts a cause whose effects exceed the limit of a call, because it may loop indefinitely. */
    final void full() {
        if (weight() > most) {
            throw new TooMuch(tooMuch());
        }
    }

    private static final class TooMuch extends Error {
        private static final long serialVersionUID = 1;

        TooMuch(String why) {
            super(why);
        }
    }

    private String tooMuch() {
        return "the effects of one row exceed the limit of " + frame.maxOutput + " bytes per call: emit less per row";
    }

    private long weight() {
        long all = timers.weight;
        for (Port<?> p : ports) {
            all += p.columns.weight + 13L * p.rows;
        }
        for (Kept<?> k : kept) {
            all += k.weight;
        }
        return all;
    }

    final void change(int timer, boolean event, boolean set, Instant at) {
        int n = timers.rows();
        if (n == timersOf.length) {
            timersOf = Arrays.copyOf(timersOf, 2 * n + 16);
        }
        timersOf[n] = cause;
        timers.i32(0, cause);
        timers.i32(1, slot);
        timers.i8(2, (byte) (event ? Abi.TIMER_EVENT : Abi.TIMER_PROCESSING));
        timers.i8(3, (byte) (set ? Abi.TIMER_OP_SET : Abi.TIMER_OP_DELETE));
        timers.i16(4, (short) timer);
        timers.instant(5, at);
        full();
    }

    final void call(byte[] bytes, int at, int size, Buffer to) {
        try {
            frame.open(bytes, at, size, opening.function);
            if (frame.rowsAt >= 0) {
                if (frame.input >= nodes.length) {
                    throw new Unread("the call has rows of an unknown input");
                }
                in.open(bytes, frame.rowsAt, frame.rowsSize, inputNodes(frame.input));
            }
            for (Kept<?> k : kept) {
                k.begin();
            }
        } catch (Unread e) {
            refuse(to, e.getMessage());
            return;
        }
        for (Port<?> p : ports) {
            p.cut(0);
        }
        timers.cut(0);
        now.begin();
        completions.begin();
        most = frame.maxOutput - tables;
        if (takesColumns()) {
            handleColumns(to);
        } else {
            handle(to);
        }
    }

    /** Whether the function is vectorized. */
    protected boolean takesColumns() {
        return false;
    }

    /** Passes all rows to the handler together. A batch that fails is bisected until one row is left. */
    private void handleColumns(Buffer to) {
        String why = null;
        int done = 0;
        int bad = 0; // a row before this one caused a failure
        while (done < frame.causes) {
            int end = done < bad ? done + (bad - done + 1) / 2 : frame.causes;
            boolean full = false;
            cause = done;
            opening.host.progress(done); // a trap is attributed to the first row, and the host retries with fewer
            try {
                columns(done, end - done);
                full = weight() > most;
            } catch (Throwable e) {
                full = e instanceof TooMuch;
                why = full && end > 1 ? null : reason(e); // it can fit with fewer rows, or in the next call
            }
            if (!full && why == null) {
                done = end;
                continue;
            }
            undo(done);
            if (end - done == 1 || full && done > 0) {
                break;
            }
            why = null;
            bad = end;
        }
        end(to, done, Abi.CODE_USER, why);
    }

    /** Returns the number of nodes of an input that has no shape. */
    protected int inputNodes(int input) {
        return nodes[input];
    }

    private void handle(Buffer to) {
        String why = null;
        int code = Abi.CODE_USER;
        int done = 0;
        for (; done < frame.causes; done++) {
            opening.host.progress(done);
            boolean full = false;
            try {
                one(done);
                for (Kept<?> k : kept) {
                    k.settle();
                }
                full = weight() > most;
            } catch (TooMuch e) {
                full = true;
                why = done == 0 ? reason(e) : null; // after other causes, it can fit in the next call
            } catch (Refusal e) {
                why = e.getMessage();
                code = e.code;
            } catch (Throwable e) {
                why = reason(e);
            }
            if (full || why != null) {
                undo(done);
                break;
            }
        }
        end(to, done, code, why);
    }

    private void end(Buffer to, int done, int code, String failure) {
        String why = failure;
        if (why == null && done == 0 && frame.causes > 0) {
            why = tooMuch();
        }
        int status = why != null ? Abi.STATUS_FAILED : done < frame.causes ? Abi.STATUS_MORE : Abi.STATUS_DONE;
        write(to, done, status, code, why);
        opening.host.progress(-1);
    }

    private void one(int i) throws Throwable {
        cause = i;
        row = frame.row(i);
        slot = frame.slot(i);
        try {
            switch (frame.kind(i)) {
                case Abi.CAUSE_ROW -> row(frame.number(i), row);
                case Abi.CAUSE_EVENT_TIMER, Abi.CAUSE_PROCESSING_TIMER -> timer(frame.number(i), Times.of(frame.time(i)));
                default -> {} // the end of the input
            }
        } catch (Suspended e) {
            // The host ignores the result of a suspended call.
        }
    }

    private void undo(int cause) {
        for (Port<?> p : ports) {
            p.undo(cause);
        }
        for (Kept<?> k : kept) {
            k.undo(cause);
        }
        int n = timers.rows();
        while (n > 0 && timersOf[n - 1] >= cause) {
            n--;
        }
        timers.cut(n);
    }

    private void write(Buffer to, int done, int status, int code, String why) {
        int sections = why == null ? 1 : 2;
        for (Port<?> p : ports) {
            sections += p.sections();
        }
        for (Kept<?> k : kept) {
            sections += k.gather(done);
        }
        boolean anyTimers = timers.rows() > 0;
        to.container(Abi.KIND_EFFECTS, anyTimers ? sections + 1 : sections);
        result(to, done, status, code, why);
        for (Port<?> p : ports) {
            p.write(to);
        }
        for (Kept<?> k : kept) {
            k.write(to);
        }
        if (anyTimers) {
            to.section(Abi.EFFECTS_TIMERS, 0, true);
            timers.store(to);
            to.end();
        }
    }

    /** Passes a workflow's output rows to the host before it waits. */
    final void flush(Buffer scratch) {
        int sections = 0;
        for (Port<?> p : ports) {
            sections += p.sections();
        }
        if (sections == 0) {
            return;
        }
        full();
        scratch.clear();
        scratch.container(Abi.KIND_EFFECTS, 1 + sections);
        result(scratch, 1, Abi.STATUS_DONE, 0, null);
        for (Port<?> p : ports) {
            p.write(scratch);
            p.cut(0);
        }
        opening.host.put(Exchange.JOURNAL, 0, new Buffer(), scratch);
    }

    private static void result(Buffer to, int done, int status, int code, String why) {
        to.section(Abi.EFFECTS_RESULT, 0, true);
        to.put32(done);
        to.put32(status);
        to.put32(code);
        to.put32(0);
        to.end();
        if (why != null) {
            to.section(Abi.EFFECTS_TEXT, 0, false);
            to.letters(why.length() > MAX_TEXT ? why.substring(0, MAX_TEXT) : why);
            to.end();
        }
    }

    static void refuse(Buffer to, String why) {
        to.container(Abi.KIND_EFFECTS, 2);
        result(to, 0, Abi.STATUS_FAILED, Abi.CODE_CALL_DECODE, "cannot read the call: " + why);
    }

    /** Returns why a handler failed, with the failing line of its code. */
    static String reason(Throwable e) {
        StringBuilder s = new StringBuilder();
        StackTraceElement[] stack = e.getStackTrace();
        for (StackTraceElement at : stack == null ? new StackTraceElement[0] : stack) { // the sandbox has only some source locations
            String in = at == null ? null : at.getClassName();
            boolean own = in != null && !in.startsWith("java.") && !in.startsWith("weir.runtime.") && !in.startsWith("kotlin.")
                    && !in.startsWith("org.teavm.") && !in.startsWith("jdk.") && !in.startsWith("sun.");
            if (own && at.getFileName() != null) {
                s.append(at.getFileName()).append(':').append(at.getLineNumber()).append(": ");
                break;
            }
        }
        if (e instanceof TooMuch) {
            return s.append(e.getMessage()).toString();
        }
        String name = e.getClass().getName();
        if (name == null) { // in the sandbox, classes that only the runtime instantiates have no name
            name = e instanceof IndexOutOfBoundsException ? "IndexOutOfBoundsException" : "exception";
        }
        s.append(name.substring(name.lastIndexOf('.') + 1));
        if (e.getMessage() != null) {
            s.append(": ").append(e.getMessage());
        }
        return s.toString();
    }
}
