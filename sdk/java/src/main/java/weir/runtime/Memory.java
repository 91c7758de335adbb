package weir.runtime;

import org.teavm.interop.Address;
import org.teavm.interop.PlatformMarker;
import org.teavm.interop.Platforms;
import org.teavm.interop.Unmanaged;

/**
 * Little-endian numbers in byte arrays. In the sandbox, each access is one instruction. Addresses are computed for each
 * access, because the collector moves arrays. The annotation tells the compiler that nothing here allocates or throws,
 * which makes calls cheap.
 */
@Unmanaged
final class Memory {
    private Memory() {}

    /** Whether this is compiled for the sandbox. It is a compile-time constant. */
    @PlatformMarker(Platforms.WEBASSEMBLY)
    static boolean isSandbox() {
        return false;
    }

    static int address(byte[] a) {
        return Address.ofData(a).toInt();
    }

    static int get16(byte[] a, int at) {
        if (isSandbox()) {
            return Address.ofData(a).add(at).getShort() & 0xffff;
        }
        return a[at] & 255 | (a[at + 1] & 255) << 8;
    }

    static int get32(byte[] a, int at) {
        if (isSandbox()) {
            return Address.ofData(a).add(at).getInt();
        }
        return get16(a, at) | get16(a, at + 2) << 16;
    }

    static long get64(byte[] a, int at) {
        if (isSandbox()) {
            return Address.ofData(a).add(at).getLong();
        }
        return get32(a, at) & 0xffffffffL | (long) get32(a, at + 4) << 32;
    }

    static void put16(byte[] a, int at, int v) {
        if (isSandbox()) {
            Address.ofData(a).add(at).putShort((short) v);
            return;
        }
        a[at] = (byte) v;
        a[at + 1] = (byte) (v >> 8);
    }

    static void put32(byte[] a, int at, int v) {
        if (isSandbox()) {
            Address.ofData(a).add(at).putInt(v);
            return;
        }
        put16(a, at, v);
        put16(a, at + 2, v >> 16);
    }

    static void put64(byte[] a, int at, long v) {
        if (isSandbox()) {
            Address.ofData(a).add(at).putLong(v);
            return;
        }
        put32(a, at, (int) v);
        put32(a, at + 4, (int) (v >> 32));
    }

    /**
     * Copies 8-byte numbers into an array whose elements start at an address. Arrays of long and double have the same
     * layout there.
     */
    static void copy64(Address from, Address to, int n) {
        for (int i = 0; i < n; i++) {
            to.add(8 * i).putLong(from.add(8 * i).getLong());
        }
    }

    /** Writes a varint, and returns its end offset. */
    static int putVarint(byte[] a, int at, long v) {
        while ((v & ~127L) != 0) {
            put8(a, at++, (int) v | 128);
            v >>>= 7;
        }
        put8(a, at++, (int) v);
        return at;
    }

    private static void put8(byte[] a, int at, int v) {
        if (isSandbox()) {
            Address.ofData(a).add(at).putByte((byte) v);
            return;
        }
        a[at] = (byte) v;
    }

    /** Converts bytes to chars, and returns the length of the ASCII prefix. */
    static int widen(byte[] from, int at, char[] to, int n) {
        Address bytes = Address.ofData(from).add(at);
        Address letters = Address.ofData(to);
        for (int i = 0; i < n; i++) {
            byte b = bytes.add(i).getByte();
            if (b < 0) {
                return i;
            }
            letters.add(2 * i).putChar((char) b);
        }
        return n;
    }

    /** Converts chars to bytes, and returns the length of the ASCII prefix. */
    static int narrow(char[] from, int n, byte[] to, int at) {
        Address letters = Address.ofData(from);
        Address bytes = Address.ofData(to).add(at);
        for (int i = 0; i < n; i++) {
            char c = letters.add(2 * i).getChar();
            if (c >= 128) {
                return i;
            }
            bytes.add(i).putByte((byte) c);
        }
        return n;
    }

    /** Whether bytes are the same. */
    static boolean same(byte[] a, int from, byte[] b, int at, int n) {
        int i = 0;
        for (; i + 8 <= n; i += 8) {
            if (get64(a, from + i) != get64(b, at + i)) {
                return false;
            }
        }
        for (; i < n; i++) {
            if (get8(a, from + i) != get8(b, at + i)) {
                return false;
            }
        }
        return true;
    }

    private static byte get8(byte[] a, int at) {
        return isSandbox() ? Address.ofData(a).add(at).getByte() : a[at];
    }
}
