package weir.runtime;

import java.nio.charset.StandardCharsets;

/** UTF-8 encoding of strings. The fast paths handle only ASCII, which is the common case. */
final class Texts {
    private static char[] letters = new char[256]; // in the sandbox, which has one thread

    private Texts() {}

    static String read(byte[] a, int from, int n) {
        if (n == 0) {
            return "";
        }
        if (!Memory.isSandbox()) {
            return new String(a, from, n, StandardCharsets.UTF_8);
        }
        if (letters.length < n) {
            letters = new char[2 * n];
        }
        return Memory.widen(a, from, letters, n) == n ? new String(letters, 0, n) : new String(a, from, n, StandardCharsets.UTF_8);
    }

    /** Writes a string and returns its size in bytes. The array must have room for three bytes per char. */
    static int write(String s, byte[] to, int from) {
        int n = s.length();
        int i = 0;
        if (Memory.isSandbox()) {
            if (letters.length < n) {
                letters = new char[2 * n];
            }
            s.getChars(0, n, letters, 0);
            i = Memory.narrow(letters, n, to, from);
        }
        return i == n ? n : i + writeAny(s, i, to, from + i);
    }

    private static int writeAny(String s, int i, byte[] to, int from) {
        int at = from;
        while (i < s.length()) {
            int c = s.codePointAt(i);
            i += Character.charCount(c);
            if (c >= 0xd800 && c < 0xe000) {
                c = 0xfffd; // an unpaired surrogate
            }
            if (c < 0x80) {
                to[at++] = (byte) c;
            } else if (c < 0x800) {
                to[at++] = (byte) (0xc0 | c >> 6);
                to[at++] = (byte) (0x80 | c & 63);
            } else if (c < 0x10000) {
                to[at++] = (byte) (0xe0 | c >> 12);
                to[at++] = (byte) (0x80 | c >> 6 & 63);
                to[at++] = (byte) (0x80 | c & 63);
            } else {
                to[at++] = (byte) (0xf0 | c >> 18);
                to[at++] = (byte) (0x80 | c >> 12 & 63);
                to[at++] = (byte) (0x80 | c >> 6 & 63);
                to[at++] = (byte) (0x80 | c & 63);
            }
        }
        return at - from;
    }
}
