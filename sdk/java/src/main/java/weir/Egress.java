package weir;

/**
 * An output of a stateful function that the pipeline file maps to a topic: {@code @Name("shop/alerts")
 * Egress<Alert> alerts}.
 *
 * @param <M> the message type
 */
public interface Egress<M> {
    /** Sends a message. The key selects the partition; with an empty key, any partition is used. */
    void send(String key, M message);
}
