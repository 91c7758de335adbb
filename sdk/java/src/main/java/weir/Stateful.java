package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as a stateful function. Its first parameter is the message: a record, a String or a
 * {@code byte[]}. Each address has its own state and processes one message at a time. Further parameters can be
 * state, as in a keyed function, or {@link Mail}, {@link Egress} and {@link Http}.
 */
@Target(ElementType.METHOD)
public @interface Stateful {
    /** The function type, which is the first part of its addresses: {@code "shop/visitor"}. */
    String value();
}
