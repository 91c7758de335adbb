package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Overrides the name of a column or a stored field. */
@Target({ElementType.RECORD_COMPONENT, ElementType.PARAMETER, ElementType.FIELD})
public @interface Name {
    /** The name. */
    String value();
}
