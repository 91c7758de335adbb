package weir.runtime;

import java.util.Arrays;
import weir.Value;

/**
 * Framed state: the values of all keys of a call. The value is encoded after each cause. The encoding shows whether it
 * has changed and how large it is, and the next failure rolls back to it.
 *
 * @param <T> the value
 */
public final class Kept<T> implements Value<T> {
    private static final int UNTOUCHED = -1;
    private static final int NONE = -1; // the location of a missing value

    private final Operator of;
    private final Frame frame;
    private final int number;
    private final String name;
    private final int maxBytes;
    private final boolean plain;
    private final Type<T> type;
    private final byte[] fresh; // the encoded default value, which is not stored for a plain state

    private final Block stored = new Block();
    private final Stored reader = new Stored();
    private final Buffer sealed = new Buffer();
    private final Columns writes = new Columns("cause:int32,slot:int32,value:binary?");
    private Object[] live = {};
    private boolean[] loaded = {};
    private int[] last = {}; // the cause that changed it last
    private int[] from = {}; // the location of its encoding, which is in sealed after an access
    private int[] to = {};
    private boolean touched;
    private int undoSlot;
    private int undoLast;
    private int undoFrom;
    private int undoTo;
    long weight;

    Kept(Operator of, Frame frame, int number, String name, int maxBytes, boolean plain, Type<T> type) {
        this.of = of;
        this.frame = frame;
        this.number = number;
        this.name = name;
        this.maxBytes = maxBytes;
        this.plain = plain;
        this.type = type;
        if (plain) {
            type.putRow(sealed, type.nothing());
        }
        fresh = Arrays.copyOf(sealed.bytes, sealed.size);
    }

    void begin() {
        int slots = frame.slots;
        sealed.clear();
        touched = false;
        weight = 0;
        undoSlot = -1;
        if (slots > live.length) {
            live = new Object[slots + slots / 2];
            loaded = new boolean[live.length];
            last = new int[live.length];
            from = new int[live.length];
            to = new int[live.length];
        }
        Arrays.fill(live, 0, slots, null);
        Arrays.fill(loaded, 0, slots, false);
        Arrays.fill(last, 0, slots, UNTOUCHED);
        if (slots > 0) {
            int at = frame.sections.find(Abi.CALL_STATE, number);
            if (at < 0) {
                throw new Unread("a state is missing");
            }
            stored.open(frame.bytes, at, frame.sections.size, 1);
            if (stored.rows != slots) {
                throw new Unread("the numbers of state values and keys differ");
            }
        }
    }

    @Override
    @SuppressWarnings("unchecked") // what is in live came from the type, or from set
    public T get() {
        int slot = of.slot;
        touched = true;
        if (!loaded[slot]) {
            loaded[slot] = true;
            if (stored.there(0, slot)) {
                int at = stored.from(0, slot);
                reader.open(stored.bytes, at, at + stored.length(0, slot));
                try {
                    live[slot] = type.takeRow(reader);
                } catch (Refusal e) {
                    throw new Refusal(e.code, "state " + name + ": " + e.getMessage());
                }
            }
        }
        return (T) live[slot];
    }

    /** Returns the value for modification in place. */
    public T lend() {
        T v = get();
        if (v == null) {
            v = type.nothing();
            live[of.slot] = v;
        }
        return v;
    }

    @Override
    public void set(T value) {
        touched = true;
        loaded[of.slot] = true;
        live[of.slot] = value;
    }

    /** Encodes the value after the current cause. */
    @SuppressWarnings("unchecked")
    void settle() {
        if (!touched) {
            return;
        }
        touched = false;
        int slot = of.slot;
        T v = (T) live[slot];
        int begin = sealed.size;
        if (v != null) {
            type.putRow(sealed, v);
        }
        int size = sealed.size - begin;
        if (size > maxBytes) {
            throw new Refusal(Abi.CODE_STATE_SIZE, "state " + name + ": the value has " + size + " bytes; the limit is " + maxBytes
                    + ": raise it with @State(maxBytes = ...), or use a MapState or ListState");
        }
        boolean there = v != null && !(plain && same(fresh, 0, fresh.length, begin, size));
        if (unchanged(slot, there, begin, size)) {
            sealed.size = begin;
            return;
        }
        undoSlot = slot;
        undoLast = last[slot];
        undoFrom = from[slot];
        undoTo = to[slot];
        weight += last[slot] == UNTOUCHED ? size + 16 : size;
        last[slot] = of.cause;
        from[slot] = there ? begin : NONE;
        to[slot] = sealed.size;
    }

    private boolean unchanged(int slot, boolean there, int begin, int size) {
        if (last[slot] != UNTOUCHED) {
            return there == (from[slot] != NONE) && (!there || same(sealed.bytes, from[slot], to[slot] - from[slot], begin, size));
        }
        boolean was = stored.there(0, slot);
        return there == was && (!there || same(stored.bytes, stored.from(0, slot), stored.length(0, slot), begin, size));
    }

    /** Whether bytes equal those at an offset in sealed. */
    private boolean same(byte[] a, int at, int length, int begin, int size) {
        return length == size && Memory.same(a, at, sealed.bytes, begin, size);
    }

    void undo(int cause) {
        if (undoSlot >= 0 && last[undoSlot] == cause) {
            last[undoSlot] = undoLast;
            from[undoSlot] = undoFrom;
            to[undoSlot] = undoTo;
        }
    }

    /** Collects the changes of the first causes, and returns the number of sections that they require. */
    int gather(int causes) {
        writes.cut(0);
        if (frame.slots == 0) {
            return 0;
        }
        for (int cause = 0; cause < causes; cause++) {
            int slot = frame.slot(cause);
            if (slot < 0 || last[slot] != cause) {
                continue;
            }
            writes.i32(0, cause);
            writes.i32(1, slot);
            if (from[slot] == NONE) {
                writes.none(2);
            } else {
                writes.binary(2, sealed.bytes, from[slot], to[slot] - from[slot]);
            }
        }
        return writes.rows() == 0 ? 0 : 1;
    }

    void write(Buffer out) {
        if (writes.rows() > 0) {
            out.section(Abi.EFFECTS_STATE, number, true);
            writes.store(out);
            out.end();
        }
    }
}
