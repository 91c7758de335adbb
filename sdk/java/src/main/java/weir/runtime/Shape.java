package weir.runtime;

import java.util.Map;

/**
 * The encoding of a record or another class with fields, as a row, a nested struct and a stored value. The processor
 * generates the code for its fields.
 *
 * @param <T> the class
 */
public abstract class Shape<T> extends Type<T> {
    final String columns;

    protected Shape(String columns) {
        super("struct<" + columns + ">", Abi.WIRE_BYTES);
        this.columns = columns;
    }

    /** The class, by which tests distinguish rows. */
    protected abstract Class<T> type();

    /** Reads the fields, whose columns begin at a node. */
    public abstract T readFields(Block from, int n, int i);

    /** Appends the fields. */
    public abstract void writeFields(Columns to, int n, T v);

    protected abstract void putFields(Buffer to, T v);

    protected abstract T takeFields(Stored from);

    /** Creates an object from the members of a configuration or message. */
    protected T ofMembers(Map<String, Object> json, String at) {
        throw new IllegalStateException(name + " cannot be converted to or from JSON");
    }

    /** Returns the members of a message. */
    protected Map<String, Object> members(T v) {
        throw new IllegalStateException(name + " cannot be converted to or from JSON");
    }

    /** The type name by which receivers recognize messages of the class. */
    protected String typename() {
        return "io.weir/json";
    }

    @Override
    public final Object json(T v) {
        return v == null ? null : members(v);
    }

    @Override
    public final T read(Block from, int n, int i) {
        return readFields(from, n + 1, i);
    }

    @Override
    public final void write(Columns to, int n, T v) {
        to.given(n, v);
        to.struct(n);
        writeFields(to, n + 1, v);
    }

    @Override
    public T nothing() {
        return takeFields(new Stored());
    }

    @Override
    final void put(Buffer to, T v) {
        int from = to.size;
        putFields(to, v);
        to.measure(from);
    }

    @Override
    final T take(Stored from) {
        return takeFields(from.inside());
    }

    @Override
    final void putRow(Buffer to, T v) {
        putFields(to, v);
    }

    @Override
    final T takeRow(Stored from) {
        return takeFields(from);
    }

    @Override
    final T convert(Object json, String at) {
        return json instanceof Map<?, ?> ? ofMembers(Json.members(json), at) : null;
    }
}
