package weir;

import java.util.function.BiConsumer;

/**
 * Keyed map state. It stays in the host, so it can grow large, and each access is a host call.
 *
 * @param <K> a String, a boxed number or Boolean, an Instant or a LocalDate
 * @param <V> any type that {@link Value} supports
 */
public interface MapState<K, V> {
    /** Returns the value of a key, or null. */
    V get(K key);

    /** Returns whether a key exists. */
    boolean contains(K key);

    /** Sets the value of a key. */
    void put(K key, V value);

    /** Removes a key. */
    void remove(K key);

    /** Removes all keys. */
    void clear();

    /** Iterates over the entries in key order. */
    void forEach(BiConsumer<? super K, ? super V> each);
}
