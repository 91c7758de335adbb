package weir;

/**
 * Keyed value state: a record, a String, a boxed number, an Instant or a list. It is passed to each call.
 *
 * @param <T> the value type
 */
public interface Value<T> {
    /** Returns the value, or null. */
    T get();

    /** Sets the value. Null removes it. */
    void set(T value);

    /** Removes the value. */
    default void clear() {
        set(null);
    }

    /** Returns the value, or the argument if there is no value. */
    default T orElse(T other) {
        T v = get();
        return v == null ? other : v;
    }
}
