package weir.runtime;

/**
 * The accumulator of an aggregate function, as the rows of its calls encode it.
 *
 * @param <T> the accumulator class
 */
public final class Group<T> {
    private final Shape<T> shape;
    private final Stored reader = new Stored();
    private final Buffer packed = new Buffer();

    /** Creates a group from the class's shape. */
    public Group(Shape<T> shape) {
        this.shape = shape;
    }

    /** Returns the stored accumulator, or a new one. */
    public T open(Block in, int n, int i) {
        if (!in.there(n, i)) {
            return shape.nothing();
        }
        int at = in.from(n, i);
        reader.open(in.bytes, at, at + in.length(n, i));
        return shape.takeRow(reader);
    }

    /** Stores the accumulator. */
    public void close(Columns to, T kept) {
        packed.clear();
        shape.putRow(packed, kept);
        to.binary(0, packed.bytes, 0, packed.size);
    }
}
