package weir.runtime;

import java.time.Instant;
import org.teavm.interop.Address;

/** The columns of a frame, read in place (abi/README.md, section 2). Nodes are numbered from 0. */
public final class Block {
    private static final int HEAD = 16;
    private static final int NODE = 24;

    byte[] bytes;
    int rows;
    private int[] valid = new int[0]; // the offsets of the nodes' buffers, or 0
    private int[] values;
    private int[] texts;

    void open(byte[] bytes, int from, int size, int nodes) {
        if (size < HEAD + NODE * nodes || Memory.get32(bytes, from + 8) > size) {
            throw new Unread("invalid column block size");
        }
        if (Memory.get32(bytes, from + 4) != nodes) {
            throw new Unread("the column block does not match the declared columns");
        }
        this.bytes = bytes;
        rows = Memory.get32(bytes, from);
        if (valid.length < nodes) {
            valid = new int[nodes];
            values = new int[nodes];
            texts = new int[nodes];
        }
        for (int n = 0; n < nodes; n++) {
            int node = from + HEAD + NODE * n;
            valid[n] = place(from, size, node + 4);
            values[n] = place(from, size, node + 8);
            texts[n] = place(from, size, node + 12);
        }
    }

    private int place(int from, int size, int field) {
        int at = Memory.get32(bytes, field);
        if (at < 0 || at > size) {
            throw new Unread("a buffer is outside its column block");
        }
        return at == 0 ? 0 : from + at;
    }

    /** Whether the value is not null. */
    public boolean there(int n, int i) {
        int at = valid[n];
        return at == 0 || (bytes[at + (i >> 3)] >> (i & 7) & 1) != 0;
    }

    /** Reads a value, like the methods below. */
    public boolean bool(int n, int i) {
        return (bytes[values[n] + (i >> 3)] >> (i & 7) & 1) != 0;
    }

    public byte i8(int n, int i) {
        return bytes[values[n] + i];
    }

    public short i16(int n, int i) {
        return (short) Memory.get16(bytes, values[n] + 2 * i);
    }

    public int i32(int n, int i) {
        return Memory.get32(bytes, values[n] + 4 * i);
    }

    public long i64(int n, int i) {
        return Memory.get64(bytes, values[n] + 8 * i);
    }

    public float f32(int n, int i) {
        return Float.intBitsToFloat(i32(n, i));
    }

    public double f64(int n, int i) {
        return Double.longBitsToDouble(i64(n, i));
    }

    public Instant instant(int n, int i) {
        return Times.of(i64(n, i));
    }

    public String text(int n, int i) {
        int from = i32(n, i);
        return Texts.read(bytes, texts[n] + from, i32(n, i + 1) - from);
    }

    /** Reads the values of several rows, like the methods below. */
    public long[] i64s(int n, int from, int rows) {
        long[] all = new long[rows];
        if (Memory.isSandbox()) {
            Memory.copy64(Address.ofData(bytes).add(values[n] + 8 * from), Address.ofData(all), rows);
            return all;
        }
        for (int i = 0; i < rows; i++) {
            all[i] = i64(n, from + i);
        }
        return all;
    }

    public double[] f64s(int n, int from, int rows) {
        double[] all = new double[rows];
        if (Memory.isSandbox()) {
            Memory.copy64(Address.ofData(bytes).add(values[n] + 8 * from), Address.ofData(all), rows);
            return all;
        }
        for (int i = 0; i < rows; i++) {
            all[i] = f64(n, from + i);
        }
        return all;
    }

    /** Returns the offset of a string's bytes. */
    int from(int n, int i) {
        return texts[n] + i32(n, i);
    }

    /** Returns the length of a string, list or map. */
    int length(int n, int i) {
        return i32(n, i + 1) - i32(n, i);
    }

    /** Returns the offset of a 16-byte value. */
    int sixteen(int n, int i) {
        return values[n] + 16 * i;
    }
}
