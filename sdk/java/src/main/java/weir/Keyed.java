package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as a keyed {@link Function} with state and timers. Declare these as parameters: a class
 * with {@link State}, or a {@link Value}, {@link MapState}, {@link ListState}, {@link EventTimer} or {@link
 * ProcessingTimer}. Each is named after its parameter.
 */
@Target(ElementType.METHOD)
public @interface Keyed {
    /** The key columns. */
    String[] value();

    /** Whether the function reads and emits changelog rows with a {@link Kind}. */
    boolean changelog() default false;

    /** Whether {@link Context#position} is available. */
    boolean positions() default false;
}
