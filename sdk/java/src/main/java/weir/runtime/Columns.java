package weir.runtime;

import java.time.Instant;
import java.util.Arrays;
import org.teavm.interop.Address;

/** A builder of columns (abi/README.md, section 2). Nodes are numbered from 0. */
public final class Columns {
    private static final int HEAD = 16;
    private static final int NODE = 24;

    private final int nodes;
    private final String[] names;
    private final byte[] kinds;
    private final byte[] widths;
    private final int[] next;
    private final int[] lengths;
    private final byte[][] values; // fixed-width values, one byte per boolean, or the end offsets of strings and lists
    private final int[] sizes;
    private final byte[][] texts;
    private final int[] written; // the bytes of strings
    private final int[][] missing; // which values are null
    private final int[] nulls;

    /** The approximate size of the columns in a frame. */
    long weight;

    Columns(String schema) {
        var all = new Schema(schema).nodes;
        nodes = all.size();
        names = new String[nodes];
        kinds = new byte[nodes];
        widths = new byte[nodes];
        next = new int[nodes];
        lengths = new int[nodes];
        values = new byte[nodes][];
        sizes = new int[nodes];
        texts = new byte[nodes][];
        written = new int[nodes];
        missing = new int[nodes][];
        nulls = new int[nodes];
        for (int n = 0; n < nodes; n++) {
            Schema.Node node = all.get(n);
            names[n] = node.name;
            kinds[n] = (byte) node.kind;
            widths[n] = (byte) node.width;
            next[n] = node.next;
            values[n] = new byte[256];
            texts[n] = new byte[node.kind == Schema.TEXT ? 1024 : 0];
            missing[n] = new int[0];
        }
    }

    int nodes() {
        return nodes;
    }

    int rows() {
        return nodes == 0 ? 0 : lengths[0];
    }

    private int room(int n, int width) {
        int at = sizes[n];
        if (at + width > values[n].length) {
            values[n] = Arrays.copyOf(values[n], 2 * values[n].length);
        }
        sizes[n] = at + width;
        lengths[n]++;
        weight += width + 1;
        return at;
    }

    private int room(int n, int width, int count) {
        int at = sizes[n];
        if (at + width * count > values[n].length) {
            values[n] = Arrays.copyOf(values[n], Math.max(2 * values[n].length, at + width * count));
        }
        sizes[n] = at + width * count;
        lengths[n] += count;
        weight += (width + 1L) * count;
        return at;
    }

    /** Appends a value, like the methods below. */
    public void bool(int n, boolean v) {
        int at = room(n, 1);
        values[n][at] = (byte) (v ? 1 : 0);
    }

    public void i8(int n, byte v) {
        int at = room(n, 1);
        values[n][at] = v;
    }

    public void i16(int n, short v) {
        int at = room(n, 2);
        Memory.put16(values[n], at, v);
    }

    public void i32(int n, int v) {
        int at = room(n, 4);
        Memory.put32(values[n], at, v);
    }

    public void i64(int n, long v) {
        int at = room(n, 8);
        Memory.put64(values[n], at, v);
    }

    public void f32(int n, float v) {
        i32(n, Float.floatToRawIntBits(v));
    }

    public void f64(int n, double v) {
        i64(n, Double.doubleToRawLongBits(v));
    }

    /** Appends several values, like the methods below. */
    public void i64s(int n, long[] all) {
        int at = room(n, 8, all.length);
        if (Memory.isSandbox()) {
            Memory.copy64(Address.ofData(all), Address.ofData(values[n]).add(at), all.length);
            return;
        }
        for (int i = 0; i < all.length; i++) {
            Memory.put64(values[n], at + 8 * i, all[i]);
        }
    }

    public void f64s(int n, double[] all) {
        int at = room(n, 8, all.length);
        if (Memory.isSandbox()) {
            Memory.copy64(Address.ofData(all), Address.ofData(values[n]).add(at), all.length);
            return;
        }
        for (int i = 0; i < all.length; i++) {
            Memory.put64(values[n], at + 8 * i, Double.doubleToRawLongBits(all[i]));
        }
    }

    public void instant(int n, Instant v) {
        i64(n, Times.micros(given(n, v)));
    }

    public void text(int n, String v) {
        int at = open(n, 3 * given(n, v).length());
        close(n, Texts.write(v, texts[n], at));
    }

    void binary(int n, byte[] v, int from, int size) {
        int at = open(n, size);
        System.arraycopy(v, from, texts[n], at, size);
        close(n, size);
    }

    void sixteen(int n, long low, long high) {
        int at = room(n, 16);
        Memory.put64(values[n], at, low);
        Memory.put64(values[n], at + 8, high);
    }

    private int open(int n, int most) {
        int at = written[n];
        if (at + most > texts[n].length) {
            texts[n] = Arrays.copyOf(texts[n], Math.max(2 * texts[n].length, at + most));
        }
        return at;
    }

    private void close(int n, int size) {
        written[n] += size;
        weight += size;
        int at = room(n, 4);
        Memory.put32(values[n], at, written[n]);
    }

    /** Ends a list or map, whose elements have been appended. */
    void list(int n) {
        int at = room(n, 4);
        Memory.put32(values[n], at, lengths[n + 1]);
    }

    /** Appends a struct, whose fields follow. */
    void struct(int n) {
        lengths[n]++;
        weight++;
    }

    /** Requires a value that is not null. */
    <T> T given(int n, T v) {
        if (v == null) {
            throw new NullPointerException("the column " + names[n] + " is null: mark it @Nullable, or give it a value");
        }
        return v;
    }

    /** Appends a null. */
    void none(int n) {
        if (nulls[n] == missing[n].length) {
            missing[n] = Arrays.copyOf(missing[n], 2 * nulls[n] + 8);
        }
        missing[n][nulls[n]++] = lengths[n];
        nothing(n);
    }

    /** Appends the placeholder for a null. */
    private void nothing(int n) {
        switch (kinds[n]) {
            case Schema.STRUCT -> {
                struct(n);
                for (int child = n + 1; child < next[n]; child = next[child]) {
                    nothing(child);
                }
            }
            case Schema.TEXT -> close(n, 0);
            case Schema.LIST -> list(n);
            default -> {
                int width = kinds[n] == Schema.BITS ? 1 : widths[n];
                int at = room(n, width);
                Arrays.fill(values[n], at, at + width, (byte) 0);
            }
        }
    }

    /** Truncates to the first rows. */
    void cut(int rows) {
        if (rows == 0) {
            weight = 0;
        }
        for (int n = 0; n < nodes; n = next[n]) {
            cut(n, rows);
        }
    }

    private void cut(int n, int length) {
        lengths[n] = length;
        while (nulls[n] > 0 && missing[n][nulls[n] - 1] >= length) {
            nulls[n]--;
        }
        if (kinds[n] == Schema.STRUCT) {
            for (int child = n + 1; child < next[n]; child = next[child]) {
                cut(child, length);
            }
            return;
        }
        boolean ends = kinds[n] == Schema.TEXT || kinds[n] == Schema.LIST;
        sizes[n] = length * (ends ? 4 : kinds[n] == Schema.BITS ? 1 : widths[n]);
        int end = ends && length > 0 ? Memory.get32(values[n], sizes[n] - 4) : 0;
        if (kinds[n] == Schema.TEXT) {
            written[n] = end;
        } else if (kinds[n] == Schema.LIST) {
            cut(n + 1, end);
        }
    }

    /** Writes the block. */
    void store(Buffer to) {
        int from = to.zeros(HEAD + NODE * nodes);
        for (int n = 0; n < nodes; n++) {
            int node = from + HEAD + NODE * n;
            int length = lengths[n];
            Memory.put32(to.bytes, node, length);
            if (nulls[n] > 0) {
                Memory.put32(to.bytes, node + 4, to.size - from);
                validity(n, to);
            }
            if (length == 0 || kinds[n] == Schema.STRUCT) {
                continue;
            }
            Memory.put32(to.bytes, node + 8, to.size - from);
            if (kinds[n] == Schema.BITS) {
                int at = to.zeros(length + 7 >> 3);
                for (int i = 0; i < length; i++) {
                    to.bytes[at + (i >> 3)] |= (byte) (values[n][i] << (i & 7));
                }
            } else {
                if (kinds[n] != Schema.FIXED) {
                    to.put32(0); // the offset of the first value
                }
                to.put(values[n], 0, sizes[n]);
            }
            to.align();
            if (written[n] > 0) {
                Memory.put32(to.bytes, node + 12, to.size - from);
                Memory.put32(to.bytes, node + 16, written[n]);
                to.put(texts[n], 0, written[n]);
                to.align();
            }
        }
        Memory.put32(to.bytes, from, rows());
        Memory.put32(to.bytes, from + 4, nodes);
        Memory.put32(to.bytes, from + 8, to.size - from);
    }

    private void validity(int n, Buffer to) {
        int length = lengths[n];
        int at = to.zeros(length + 7 >> 3);
        Arrays.fill(to.bytes, at, to.size, (byte) 0xff);
        if ((length & 7) != 0) {
            to.bytes[to.size - 1] = (byte) ((1 << (length & 7)) - 1);
        }
        for (int i = 0; i < nulls[n]; i++) {
            int row = missing[n][i];
            to.bytes[at + (row >> 3)] &= (byte) ~(1 << (row & 7));
        }
        to.align();
    }
}
