package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a class as keyed state. Weir stores one object per key, as the handler leaves it. The constructor without
 * parameters provides the initial value, which is not stored. Fields are stored by name, so you can add, remove and
 * reorder them.
 *
 * <p>On a parameter, this annotation sets the options of any kind of state.
 */
@Target({ElementType.TYPE, ElementType.PARAMETER})
public @interface State {
    /** The time to live after the last write, such as {@code 24h}. By default, state does not expire. */
    String ttl() default "";

    /** Whether reads also refresh the {@link #ttl}. */
    boolean onRead() default false;

    /** The size limit of one value. The default is 64 KiB. */
    int maxBytes() default 0;
}
