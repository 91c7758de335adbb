package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/** Sets the precision and scale of a {@link java.math.BigDecimal}. */
@Target({ElementType.RECORD_COMPONENT, ElementType.PARAMETER, ElementType.FIELD, ElementType.METHOD})
public @interface Decimal {
    /** The total number of digits, at most 38. */
    int precision();

    /** The number of digits after the decimal point. */
    int scale();
}
