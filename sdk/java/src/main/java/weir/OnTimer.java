package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as the handler of the timer with the same name. Its first parameter is the timer's time,
 * an {@link java.time.Instant}. The other parameters are the same as for the function.
 */
@Target(ElementType.METHOD)
public @interface OnTimer {
    /** The function's name. */
    String value();
}
