package weir;

/**
 * Broadcast state: a map that is identical in every task. The handler of a {@link Broadcast} input writes it, and
 * all other handlers read it. The maps of a function can hold 64 MiB in total.
 *
 * @param <K> the key type, as in {@link MapState}
 * @param <V> the value type, as in {@link MapState}
 */
public interface SharedMap<K, V> extends MapState<K, V> {}
