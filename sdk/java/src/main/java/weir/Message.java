package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Marks a record or another class whose objects are sent as messages, encoded as JSON. */
@Target(ElementType.TYPE)
public @interface Message {
    /** The type name, such as {@code "shop/order"}. JSON records from topics have the default name. */
    String value() default "io.weir/json";
}
