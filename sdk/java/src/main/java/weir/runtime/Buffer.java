package weir.runtime;

import java.time.Instant;
import java.util.Arrays;

/** An append-only byte buffer that encodes containers and stored values. */
public final class Buffer {
    private static final int CONTAINER = 16; // the size of a container's header, and of an entry of its table

    byte[] bytes = new byte[1024];
    int size;
    int start; // the start of a container, aligned to 8 bytes
    private int entry;
    private int body;

    void clear() {
        size = 0;
        start = 0;
    }

    /** Returns a copy of the contents. */
    public byte[] copy() {
        return Arrays.copyOfRange(bytes, start, size);
    }

    /** Replaces the contents. */
    public void fill(byte[] all) {
        clear();
        put(all, 0, all.length);
    }

    int length() {
        return size - start;
    }

    /** Reserves more bytes, and returns their offset. */
    int room(int more) {
        int at = size;
        if (at + more > bytes.length) {
            bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, at + more));
        }
        return at;
    }

    void put8(int v) {
        int at = room(1);
        bytes[at] = (byte) v;
        size = at + 1;
    }

    void put32(int v) {
        int at = room(4);
        Memory.put32(bytes, at, v);
        size = at + 4;
    }

    void put64(long v) {
        int at = room(8);
        Memory.put64(bytes, at, v);
        size = at + 8;
    }

    void put(byte[] from, int at, int n) {
        int to = room(n);
        System.arraycopy(from, at, bytes, to, n);
        size = to + n;
    }

    int zeros(int n) {
        int at = room(n);
        Arrays.fill(bytes, at, at + n, (byte) 0);
        size = at + n;
        return at;
    }

    void align() {
        zeros(-(size - start) & 7);
    }

    /** Writes a string without its length. */
    void letters(String s) {
        int at = room(3 * s.length());
        size = at + Texts.write(s, bytes, at);
    }

    // Containers (abi/README.md, section 5).

    void container(int kind, int sections) {
        int at = zeros(CONTAINER + CONTAINER * sections);
        Memory.put32(bytes, at, Abi.CONTAINER_MAGIC);
        Memory.put16(bytes, at + 8, kind);
        Memory.put32(bytes, at + 4, length());
        entry = at;
    }

    /** Starts a section, whose body is everything that is written until {@link #end}. */
    void section(int id, int index, boolean must) {
        Memory.put16(bytes, start + 10, Memory.get16(bytes, start + 10) + 1);
        entry += CONTAINER;
        Memory.put16(bytes, entry, id);
        Memory.put16(bytes, entry + 2, must ? Abi.SECTION_MUST : 0);
        Memory.put32(bytes, entry + 4, index);
        body = size;
    }

    void end() {
        Memory.put32(bytes, entry + 8, body - start);
        Memory.put32(bytes, entry + 12, size - body);
        align();
        Memory.put32(bytes, start + 4, length());
    }

    // Stored values (abi/README.md, section 4).

    void uvarint(long v) {
        int at = room(10);
        size = Memory.putVarint(bytes, at, v);
    }

    void zigzag(long v) {
        uvarint(v << 1 ^ v >> 63); // small numbers stay small
    }

    void tag(int id, int wire) {
        uvarint((long) id << 3 | wire);
    }

    /** Inserts the length of the data after an offset before that data. */
    void measure(int from) {
        int n = size - from;
        int head = n < 1 << 7 ? 1 : n < 1 << 14 ? 2 : n < 1 << 21 ? 3 : n < 1 << 28 ? 4 : 5;
        room(head);
        System.arraycopy(bytes, from, bytes, from + head, n);
        size = from;
        uvarint(n);
        size = from + head + n;
    }

    /** Writes an integer field. */
    public void whole(int id, long v) {
        tag(id, Abi.WIRE_VARINT);
        zigzag(v);
    }

    /** Writes a boolean field. */
    public void flag(int id, boolean v) {
        whole(id, v ? 1 : 0);
    }

    /** Writes a field. */
    public void real32(int id, float v) {
        tag(id, Abi.WIRE_FIXED32);
        put32(Float.floatToRawIntBits(v));
    }

    /** Writes a field. */
    public void real64(int id, double v) {
        tag(id, Abi.WIRE_FIXED64);
        put64(Double.doubleToRawLongBits(v));
    }

    /** Writes a field. */
    public void text(int id, String v) {
        tag(id, Abi.WIRE_BYTES);
        text(v);
    }

    void text(String v) {
        int from = size;
        letters(v);
        measure(from);
    }

    /** Writes a field. */
    public void instant(int id, Instant v) {
        whole(id, Times.micros(v));
    }

    /** Writes a field, unless it is null. */
    public <T> void value(int id, Type<T> type, T v) {
        type.putField(this, id, v);
    }
}
