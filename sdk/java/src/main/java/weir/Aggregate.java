package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Declares a class as an aggregate function for SQL. Its fields are the state of a group, as with {@link State}. It
 * has these methods:
 *
 * <ul>
 *   <li>{@code void add(...)} adds the arguments of one row.
 *   <li>{@code result()} returns the group's result.
 *   <li>{@code void remove(...)} retracts a row. Without it, the input must be append-only.
 *   <li>{@code void merge(Mean part)} adds another part of the group. Session windows require it.
 * </ul>
 */
@Target(ElementType.TYPE)
public @interface Aggregate {
    /** The function's name. The default is the class name with a lowercase first letter. */
    String value() default "";
}
