package weir.runtime;

import java.time.Instant;

/** Reads a stored value, field by field (abi/README.md, section 4). */
public final class Stored {
    byte[] bytes;
    int at;
    int end;
    private int before;
    int wire;

    /** The ID of the current field. */
    public int id;

    void open(byte[] bytes, int from, int end) {
        this.bytes = bytes;
        this.at = from;
        this.end = end;
        before = 0;
    }

    /** Returns a reader of the contents of a length-prefixed value. */
    Stored inside() {
        int n = length();
        Stored in = new Stored();
        in.open(bytes, at, at + n);
        at += n;
        return in;
    }

    /** Goes to the next field. */
    public boolean next() {
        if (at >= end) {
            return false;
        }
        byte first = bytes[at];
        long tag = first >= 0 ? first : uvarint();
        at += first >= 0 ? 1 : 0;
        id = (int) (tag >>> 3);
        wire = (int) tag & 7;
        if (id <= before || tag >>> 3 > Abi.MAX_FIELD_ID) {
            throw misfit();
        }
        before = id;
        return true;
    }

    long uvarint() {
        long v = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            if (at >= end) {
                throw misfit();
            }
            byte b = bytes[at++];
            v |= (b & 127L) << shift;
            if (b >= 0) {
                return v;
            }
        }
        throw misfit();
    }

    int length() {
        want(Abi.WIRE_BYTES);
        long n = uvarint();
        if (n < 0 || n > end - at) {
            throw misfit();
        }
        return (int) n;
    }

    private int fixed(int n) {
        if (end - at < n) {
            throw misfit();
        }
        at += n;
        return at - n;
    }

    void want(int wire) {
        if (this.wire != wire) {
            throw misfit();
        }
    }

    static Refusal misfit() {
        return new Refusal(Abi.CODE_STATE_DECODE, "the stored state has a different type: rename the field whose type changed");
    }

    /** Skips the field. */
    public void skip() {
        switch (wire) {
            case Abi.WIRE_VARINT -> uvarint();
            case Abi.WIRE_FIXED64 -> fixed(8);
            case Abi.WIRE_BYTES -> at += length();
            case Abi.WIRE_DECIMAL -> {
                uvarint();
                fixed(16);
            }
            case Abi.WIRE_FIXED32 -> fixed(4);
            default -> throw misfit();
        }
    }

    /** Reads an integer. */
    public long whole() {
        want(Abi.WIRE_VARINT);
        long v = uvarint();
        return v >>> 1 ^ -(v & 1);
    }

    /** Reads a boolean. */
    public boolean flag() {
        return whole() != 0;
    }

    /** Reads a 32-bit float. */
    public float real32() {
        want(Abi.WIRE_FIXED32);
        return Float.intBitsToFloat(Memory.get32(bytes, fixed(4)));
    }

    /** Reads a 64-bit float, or widens a 32-bit one. */
    public double real64() {
        if (wire == Abi.WIRE_FIXED32) {
            return real32();
        }
        want(Abi.WIRE_FIXED64);
        return Double.longBitsToDouble(Memory.get64(bytes, fixed(8)));
    }

    int sixteen() {
        return fixed(16);
    }

    /** Reads a string. */
    public String text() {
        int n = length();
        at += n;
        return Texts.read(bytes, at - n, n);
    }

    /** Reads a time. */
    public Instant instant() {
        return Times.of(whole());
    }

    /** Reads a value of any type. */
    public <T> T value(Type<T> type) {
        return type.take(this);
    }
}
