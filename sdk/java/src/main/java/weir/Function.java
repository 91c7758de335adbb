package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as a function that is called for each row. Its first parameter is the row, a record
 * whose components are the columns. It returns a row, a list of rows, null or nothing for the main output. Further
 * parameters can be {@link Output}, {@link Context}, {@link Config} and {@link Asset}.
 */
@Target(ElementType.METHOD)
public @interface Function {
    /** Whether the function reads and emits changelog rows with a {@link Kind}. */
    boolean changelog() default false;

    /** Whether {@link Context#position} is available. */
    boolean positions() default false;
}
