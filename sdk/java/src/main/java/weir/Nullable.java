package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a value as nullable. Any annotation with this name has the same effect. Boxed numbers, such as {@link
 * Long}, are nullable by default, except in a list or map.
 */
@Target({ElementType.RECORD_COMPONENT, ElementType.PARAMETER, ElementType.FIELD, ElementType.METHOD, ElementType.TYPE_USE})
public @interface Nullable {}
