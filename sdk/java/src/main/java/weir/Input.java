package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Declares a static method as the handler of another input of a function. It shares the function's state. */
@Target(ElementType.METHOD)
public @interface Input {
    /** The function's name. */
    String value();

    /** The key columns, if the function is keyed. */
    String[] key() default {};
}
