package weir;

/**
 * A request, call, sleep or signal wait that has been started. Started steps run concurrently.
 *
 * @param <T> the result
 */
public interface Pending<T> {
    /** Returns the result. It can throw {@link Suspended} if the result has not arrived. */
    T await();
}
