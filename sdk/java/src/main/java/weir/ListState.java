package weir;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Keyed list state. It stays in the host, so it can grow large, and each access is a host call. A short list is
 * faster as a field of a class with {@link State}.
 *
 * @param <T> any type that {@link Value} supports
 */
public interface ListState<T> {
    /** Appends an element. */
    void add(T element);

    /** Removes all elements. */
    void clear();

    /** Iterates over the elements in order. */
    void forEach(Consumer<? super T> each);

    /** Returns all elements in order. */
    default List<T> toList() {
        List<T> all = new ArrayList<>();
        forEach(all::add);
        return all;
    }
}
