package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Marks a record parameter that receives the operator's {@code config}. */
@Target(ElementType.PARAMETER)
public @interface Config {}
