package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as the handler of the {@link Http} with the same name. Its first parameter is a {@link
 * Response}.
 */
@Target(ElementType.METHOD)
public @interface OnAnswer {
    /** The function's name. */
    String value();
}
