package weir.runtime;

import org.teavm.interop.Address;
import org.teavm.interop.Import;

/** The host of a module in its sandbox. Addresses are computed right where they are passed to the host. */
class Sandbox extends Host {
    static final Sandbox HOST = new Sandbox();

    /** The address of the progress word. The compiler leaves the first 256 bytes unused. */
    static final int PROGRESS = 128;

    @Import(module = "weir", name = "log")
    private static native void log(int level, Address text, int n);

    @Import(module = "weir", name = "metric")
    private static native void metric(int kind, Address name, int n, double value);

    @Import(module = "weir", name = "state_get")
    private static native long get(int state, int slot, Address key, int size, Address to, int room);

    @Import(module = "weir", name = "state_put")
    private static native void put(int state, int slot, Address key, int size, Address value, int n);

    @Import(module = "weir", name = "state_delete")
    private static native void delete(int state, int slot, Address key, int size);

    @Import(module = "weir", name = "state_append")
    private static native void append(int state, int slot, Address value, int n);

    @Import(module = "weir", name = "state_clear")
    private static native void clearAll(int state, int slot);

    @Import(module = "weir", name = "state_scan")
    private static native long scan(int state, int slot, Address after, int size, Address to, int room);

    private final Buffer text = new Buffer();

    @Override
    public void progress(int cause) {
        Address.fromInt(PROGRESS).putInt(cause);
    }

    @Override
    public void log(int level, String line) {
        text.clear();
        text.letters(line);
        log(level, Address.ofData(text.bytes), text.size);
    }

    @Override
    public void metric(int kind, String name, double value) {
        text.clear();
        text.letters(name);
        metric(kind, Address.ofData(text.bytes), text.size, value);
    }

    @Override
    public boolean get(int state, int slot, Buffer key, Buffer to) {
        while (true) {
            long n = get(state, slot, Address.ofData(key.bytes), key.size, Address.ofData(to.bytes), to.bytes.length);
            to.size = 0;
            if (n <= to.bytes.length) {
                to.size = (int) Math.max(n, 0);
                return n >= 0;
            }
            to.room((int) n);
        }
    }

    @Override
    public void put(int state, int slot, Buffer key, Buffer value) {
        put(state, slot, Address.ofData(key.bytes), key.size, Address.ofData(value.bytes), value.size);
    }

    @Override
    public void delete(int state, int slot, Buffer key) {
        delete(state, slot, Address.ofData(key.bytes), key.size);
    }

    @Override
    public void append(int state, int slot, Buffer value) {
        append(state, slot, Address.ofData(value.bytes), value.size);
    }

    @Override
    public void clear(int state, int slot) {
        clearAll(state, slot);
    }

    @Override
    public int scan(int state, int slot, Buffer after, Buffer to) {
        while (true) {
            byte[] key = after == null ? to.bytes : after.bytes;
            int size = after == null ? -1 : after.size;
            long page = scan(state, slot, Address.ofData(key), size, Address.ofData(to.bytes), to.bytes.length);
            to.size = (int) page;
            if (page >>> 32 != 0 || to.size == 0) {
                return (int) (page >>> 32);
            }
            int need = to.size; // the size of the next entry alone
            to.size = 0;
            to.room(need);
        }
    }
}
