package weir.runtime;

/** What a function asks of whoever runs it (abi/README.md, section 11). */
public abstract class Host {
    private static final ThreadLocal<Host> OUTSIDE = new ThreadLocal<>();

    /** The host of this call. */
    public static Host current() {
        if (Memory.isSandbox()) {
            return Sandbox.HOST;
        }
        Host h = OUTSIDE.get();
        if (h == null) {
            throw new IllegalStateException("logs, metrics, maps and lists require a host: run the function with weir.testing.Harness");
        }
        return h;
    }

    /** Makes this the host of the thread; null: there is none. */
    public static void serve(Host host) {
        OUTSIDE.set(host);
    }

    /** Notes which row or timer is handled, which the host looks up after a crash; -1: none. */
    public abstract void progress(int cause);

    /** Writes a line to the log, at a level from 0 to 3. */
    public abstract void log(int level, String line);

    /** Adds to a counter (kind 0), or sets a gauge (1). */
    public abstract void metric(int kind, String name, double value);

    /** Reads an entry of a map into a buffer; false: there is none. */
    public abstract boolean get(int state, int slot, Buffer key, Buffer to);

    /** Writes an entry of a map. */
    public abstract void put(int state, int slot, Buffer key, Buffer value);

    /** Removes an entry of a map. */
    public abstract void delete(int state, int slot, Buffer key);

    /** Appends to a list. */
    public abstract void append(int state, int slot, Buffer value);

    /** Empties a map or list. */
    public abstract void clear(int state, int slot);

    /**
     * Reads entries behind a key, or from the first one if there is no key: for each the lengths of key and value, both,
     * and zeros up to a multiple of 8.
     *
     * @return how many there are; 0: none is left
     */
    public abstract int scan(int state, int slot, Buffer after, Buffer to);
}
