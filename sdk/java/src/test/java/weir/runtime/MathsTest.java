package weir.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Random;
import java.util.function.DoubleBinaryOperator;
import java.util.function.DoubleUnaryOperator;
import org.junit.jupiter.api.Test;

/** The expected values come from the JDK. */
class MathsTest {
    private static final double[] ODD = {0.0, -0.0, 1, -1, 0.5, -0.5, 2, 1e-310, -1e-310, Double.MIN_VALUE, Double.MAX_VALUE, -Double.MAX_VALUE,
        Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY, Double.NaN, Math.PI, Math.PI / 2, -Math.PI / 4, 0.7853981633974483, 4503599627370497.5, 1e22, 709.7, -745.1, 1.0000000000000002};

    private static void same(String name, double x, double want, double got) {
        if (Double.isNaN(want) || want == 0 || Double.isInfinite(want)) {
            assertEquals(want, got, name + " of " + x);
            return;
        }
        assertTrue(Math.abs(want - got) <= 8 * Math.ulp(want), () -> name + " of " + x + " is " + want + ", not " + got);
    }

    private static void check(String name, DoubleUnaryOperator want, DoubleUnaryOperator got, double scale) {
        for (double x : ODD) {
            same(name, x, want.applyAsDouble(x), got.applyAsDouble(x));
        }
        Random random = new Random(1);
        for (int i = 0; i < 20_000; i++) {
            double x = random.nextGaussian() * scale;
            same(name, x, want.applyAsDouble(x), got.applyAsDouble(x));
        }
    }

    @Test
    void functionsMatchTheJdk() {
        check("floor", StrictMath::floor, Maths::floor, 1e3);
        check("ceil", StrictMath::ceil, Maths::ceil, 1e3);
        check("sqrt", StrictMath::sqrt, Maths::sqrt, 1e9);
        check("exp", StrictMath::exp, Maths::exp, 50);
        check("log", StrictMath::log, Maths::log, 1);
        check("log", StrictMath::log, Maths::log, 1e9);
        check("sin", StrictMath::sin, Maths::sin, 10);
        check("sin", StrictMath::sin, Maths::sin, 1e9);
        check("cos", StrictMath::cos, Maths::cos, 10);
        check("cos", StrictMath::cos, Maths::cos, 1e30);
        check("tan", StrictMath::tan, Maths::tan, 10);
        check("atan", StrictMath::atan, Maths::atan, 2);
        check("asin", StrictMath::asin, Maths::asin, 0.5);
        check("acos", StrictMath::acos, Maths::acos, 0.5);
    }

    @Test
    void integerDivisionMatchesTheJdk() {
        long[] numbers = {0, 1, -1, 2, -2, 7, -7, Integer.MIN_VALUE, Integer.MAX_VALUE, 1L << 32, Long.MIN_VALUE, Long.MAX_VALUE};
        for (long a : numbers) {
            for (long b : numbers) {
                if (b != 0) {
                    assertEquals(a / b, Maths.divide(a, b), a + " / " + b);
                    assertEquals(a % b, Maths.remainder(a, b), a + " % " + b);
                }
                if ((int) b != 0) {
                    assertEquals((int) a / (int) b, Maths.divide((int) a, (int) b), (int) a + " / " + (int) b);
                    assertEquals((int) a % (int) b, Maths.remainder((int) a, (int) b), (int) a + " % " + (int) b);
                }
            }
            assertEquals("/ by zero", assertThrows(ArithmeticException.class, () -> Maths.divide(a, 0L)).getMessage());
            assertEquals("/ by zero", assertThrows(ArithmeticException.class, () -> Maths.remainder((int) a, 0)).getMessage());
        }
    }

    @Test
    void trigonometricFunctionsMatchTheJdk() {
        DoubleBinaryOperator want = StrictMath::atan2;
        for (double y : ODD) {
            for (double x : ODD) {
                same("atan2 " + y, x, want.applyAsDouble(y, x), Maths.atan2(y, x));
            }
        }
    }
}
