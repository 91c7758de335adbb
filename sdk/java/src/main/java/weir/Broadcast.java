package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as the handler of a broadcast input, such as rules or prices. It writes its {@link
 * SharedMap} parameters, which every task of the function can read.
 */
@Target(ElementType.METHOD)
public @interface Broadcast {
    /** The function's name. */
    String value();
}
