package weir.runtime;

/**
 * The encoding of a Java type in columns and in stored values.
 *
 * @param <T> the type
 */
public abstract class Type<T> {
    final String name; // its name in schemas
    final int wire;

    Type(String name, int wire) {
        this.name = name;
        this.wire = wire;
    }

    /** Reads a value of a column. */
    public abstract T read(Block from, int n, int i);

    /** Appends a value to a column. */
    public abstract void write(Columns to, int n, T v);

    /** Returns the value of a missing field. */
    public abstract T nothing();

    abstract void put(Buffer to, T v);

    abstract T take(Stored from);

    void putField(Buffer to, int id, T v) {
        if (v == null) {
            throw new NullPointerException("field " + id + " of the state is null: mark it @Nullable");
        }
        to.tag(id, wire);
        put(to, v);
    }

    /** Writes an element of a list or map. */
    void putElement(Buffer to, T v) {
        to.put8(1);
        put(to, v);
    }

    T takeElement(Stored from) {
        if (from.at >= from.end) {
            throw Stored.misfit();
        }
        if (from.bytes[from.at++] == 0) {
            return nothing();
        }
        from.wire = wire;
        return take(from);
    }

    /** Writes a value that is stored alone. */
    void putRow(Buffer to, T v) {
        putField(to, 1, v);
    }

    T takeRow(Stored from) {
        T v = nothing();
        while (from.next()) {
            if (from.id == 1) {
                v = take(from);
            } else {
                from.skip();
            }
        }
        return v;
    }

    /** Converts a configuration value, which is null if it is missing. */
    public T of(Object json, String at) {
        if (json == null) {
            return nothing();
        }
        T v = convert(json, at);
        if (v == null) {
            throw new IllegalArgumentException(at + ": expected " + name);
        }
        return v;
    }

    /** Converts a value to JSON's maps, lists, strings, numbers, booleans and null. */
    public Object json(T v) {
        return v;
    }

    /** Converts a JSON value, or returns null if it does not have this type. */
    T convert(Object json, String at) {
        throw new IllegalArgumentException(at + ": a configuration cannot contain the type " + name);
    }

    /** Writes the canonical bytes of a key (abi/README.md, section 3). */
    void putKey(Buffer to, T v) {
        throw new IllegalStateException(name + " is not a valid key type");
    }

    T takeKey(byte[] from, int at, int size) {
        throw new IllegalStateException(name + " is not a valid key type");
    }
}
