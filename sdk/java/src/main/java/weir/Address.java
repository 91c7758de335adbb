package weir;

/**
 * Identifies an instance of a stateful function. The instance is created by its first message.
 *
 * @param type the type that {@link Stateful} declares
 * @param id the instance ID
 */
public record Address(String type, String id) {}
