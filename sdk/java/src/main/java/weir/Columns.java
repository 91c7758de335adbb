package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a static method as a vectorized function. It receives up to a few thousand rows at a time, which is much
 * faster than one call per row. Its parameter and its result are records of arrays, such as {@code double[]}.
 *
 * <p>If it throws, Weir retries with fewer rows to find the failing one, so it must keep nothing between calls.
 */
@Target(ElementType.METHOD)
public @interface Columns {}
