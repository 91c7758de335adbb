package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Declares a static method as a scalar function for SQL. Its parameters are the arguments. */
@Target(ElementType.METHOD)
public @interface Scalar {}
