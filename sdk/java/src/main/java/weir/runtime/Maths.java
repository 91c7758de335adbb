package weir.runtime;

import java.math.BigInteger;

/**
 * The functions of {@link Math} that have no WebAssembly instruction, accurate to a few units in the last place. Each
 * reduces its argument and evaluates a series.
 */
public final class Maths {
    private static final double LN2_HIGH = 0x1.62e42feep-1; // 32 bits, so that products with an exponent are exact
    private static final double LN2_LOW = 0x1.a39ef35793c76p-33;
    private static final double HALF_PI = 0x1.921fb54442d18p0;
    private static final double HALF_PI_REST = 0x1.1a62633145c07p-54;
    private static final double LARGE = 0x1p20; // from here on, pi/2 as a double is too imprecise
    private static final int PI_BITS = 1300;

    private static BigInteger quarter; // pi/2, times 2^PI_BITS

    private Maths() {}

    /** Divides as Java does. WebAssembly's instruction would trap on a zero divisor and on overflow. */
    public static int divide(int a, int b) {
        return nonzero(b) == -1 ? -a : a / b;
    }

    public static long divide(long a, long b) {
        return nonzero(b) == -1 ? -a : a / b;
    }

    public static int remainder(int a, int b) {
        return nonzero(b) == -1 ? 0 : a % b;
    }

    public static long remainder(long a, long b) {
        return nonzero(b) == -1 ? 0 : a % b;
    }

    private static long nonzero(long divisor) {
        if (divisor == 0) {
            throw new ArithmeticException("/ by zero");
        }
        return divisor;
    }

    public static double floor(double x) {
        if (!(Math.abs(x) < 0x1p52) || x == 0) {
            return x;
        }
        double whole = (long) x;
        return whole > x ? whole - 1 : whole;
    }

    public static double ceil(double x) {
        return -floor(-x);
    }

    public static double sqrt(double x) {
        if (!(x > 0) || x == Double.POSITIVE_INFINITY) {
            return x == 0 || x > 0 ? x : Double.NaN;
        }
        if (x < 0x1p-1000) {
            return sqrt(x * 0x1p200) * 0x1p-100;
        }
        if (x > 0x1p1000) {
            return sqrt(x * 0x1p-200) * 0x1p100;
        }
        double r = Double.longBitsToDouble((Double.doubleToRawLongBits(x) >> 1) + (0x1ff8L << 48));
        for (int i = 0; i < 4; i++) {
            r = 0.5 * (r + x / r);
        }
        double high = Double.longBitsToDouble(Double.doubleToRawLongBits(r) & -(1L << 27)); // r * r exactly, in parts
        double low = r - high;
        return r + (x - high * high - 2 * high * low - low * low) / (2 * r);
    }

    public static double exp(double x) {
        if (x != x || x > 709.79) {
            return x != x ? x : Double.POSITIVE_INFINITY;
        }
        if (x < -745.2) {
            return 0;
        }
        double k = floor(x / (LN2_HIGH + LN2_LOW) + 0.5);
        double high = x - k * LN2_HIGH;
        double low = k * LN2_LOW;
        double r = high - low;
        double sum = 0;
        for (int i = 14; i >= 2; i--) {
            sum = (sum + 1) * r / i;
        }
        double v = 1 + (r + (r * sum + (high - r - low)));
        int n = (int) k;
        return v * power(n / 2) * power(n - n / 2);
    }

    private static double power(int n) {
        return Double.longBitsToDouble((long) (n + 1023) << 52);
    }

    public static double log(double x) {
        if (!(x > 0) || x == Double.POSITIVE_INFINITY) {
            return x == 0 ? Double.NEGATIVE_INFINITY : x > 0 ? x : Double.NaN;
        }
        int n = 0;
        if (x < 0x1p-1022) {
            x *= 0x1p54;
            n = -54;
        }
        long bits = Double.doubleToRawLongBits(x);
        n += (int) (bits >> 52) - 1023;
        double m = Double.longBitsToDouble(bits & (1L << 52) - 1 | 1023L << 52);
        if (m > 1.4142135623730951) {
            m /= 2;
            n++;
        }
        double f = m - 1;
        double s = f / (2 + f);
        double z = s * s;
        double sum = 0;
        for (int i = 23; i >= 3; i -= 2) {
            sum = (sum + 1.0 / i) * z;
        }
        double half = f * f / 2; // log(1+f) = f - f*f/2 + s*(f*f/2 + 2*sum)
        return n * LN2_HIGH + (f - (half - (s * (half + 2 * sum) + n * LN2_LOW)));
    }

    /**
     * Subtracts multiples of pi/2, and returns their number. The remainder is in rest[0], and its correction in
     * rest[1].
     */
    private static int reduce(double x, double[] rest) {
        if (Math.abs(x) < LARGE) {
            double k = floor(x / HALF_PI + 0.5);
            double high = Double.longBitsToDouble(Double.doubleToRawLongBits(HALF_PI) & -(1L << 27));
            double exact = x - k * high; // no digit is lost, since high has few
            double part = k * (HALF_PI - high);
            double about = exact - part;
            double gap = exact - about - part - k * HALF_PI_REST;
            rest[0] = about + gap;
            rest[1] = about - rest[0] + gap;
            return (int) ((long) k & 3);
        }
        if (quarter == null) {
            quarter = inverse(5).shiftLeft(2).subtract(inverse(239)).shiftLeft(1); // Machin's formula for pi/2
        }
        long bits = Double.doubleToRawLongBits(x);
        int exponent = (int) (bits >> 52 & 0x7ff) - 1075;
        BigInteger exact = BigInteger.valueOf(bits & (1L << 52) - 1 | 1L << 52).shiftLeft(exponent + PI_BITS);
        BigInteger[] parts = (x < 0 ? exact.negate() : exact).add(quarter.shiftRight(1)).divideAndRemainder(quarter);
        BigInteger left = parts[1].subtract(quarter.shiftRight(1));
        int turns = parts[0].intValue() & 3;
        if (parts[1].signum() < 0) { // division truncates toward zero
            left = left.add(quarter);
            turns = turns - 1 & 3;
        }
        rest[0] = left.shiftRight(PI_BITS - 100).doubleValue() * 0x1p-100;
        rest[1] = 0;
        return turns;
    }

    /** Returns atan(1/n), times 2^PI_BITS. */
    private static BigInteger inverse(int n) {
        BigInteger square = BigInteger.valueOf((long) n * n);
        BigInteger power = BigInteger.ONE.shiftLeft(PI_BITS).divide(BigInteger.valueOf(n));
        BigInteger sum = BigInteger.ZERO;
        for (int i = 1; power.signum() != 0; i += 2) {
            BigInteger term = power.divide(BigInteger.valueOf(i));
            sum = i % 4 == 1 ? sum.add(term) : sum.subtract(term);
            power = power.divide(square);
        }
        return sum;
    }

    private static double sine(double r, double rest) {
        double z = r * r;
        double sum = 0;
        for (int i = 20; i >= 2; i -= 2) {
            sum = -(sum + 1) * z / (i * (i + 1));
        }
        return r + (r * sum + rest * (1 - z / 2));
    }

    private static double cosine(double r, double rest) {
        double z = r * r;
        double sum = 0;
        for (int i = 20; i >= 4; i -= 2) {
            sum = -(sum + 1) * z / (i * (i - 1));
        }
        double half = z / 2;
        double v = 1 - half;
        return v + (1 - v - half - half * sum - r * rest);
    }

    private static double wave(double x, int ahead) {
        if (!(Math.abs(x) <= Double.MAX_VALUE)) {
            return Double.NaN;
        }
        double[] rest = new double[2];
        int turns = reduce(x, rest) + ahead;
        double v = (turns & 1) == 0 ? sine(rest[0], rest[1]) : cosine(rest[0], rest[1]);
        return (turns & 2) == 0 ? v : -v;
    }

    public static double sin(double x) {
        return x == 0 ? x : wave(x, 0);
    }

    public static double cos(double x) {
        return wave(x, 1);
    }

    public static double tan(double x) {
        return x == 0 ? x : sin(x) / cos(x);
    }

    public static double atan(double x) {
        if (x != x || x == 0) {
            return x;
        }
        if (Math.abs(x) > 1) {
            return (x > 0 ? HALF_PI : -HALF_PI) - atan(1 / x);
        }
        double r = x / (1 + sqrt(1 + x * x)); // halve the angle, twice
        r /= 1 + sqrt(1 + r * r);
        double z = r * r;
        double sum = 0;
        for (int i = 25; i >= 3; i -= 2) {
            sum = -(sum + 1.0 / i) * z;
        }
        return 4 * (r + r * sum);
    }

    public static double asin(double x) {
        return Math.abs(x) > 1 ? Double.NaN : x == 0 ? x : atan2(x, sqrt((1 - x) * (1 + x)));
    }

    public static double acos(double x) {
        return Math.abs(x) > 1 ? Double.NaN : 2 * atan2(sqrt(1 - x), sqrt(1 + x));
    }

    public static double atan2(double y, double x) {
        if (x != x || y != y) {
            return Double.NaN;
        }
        boolean back = 1 / x < 0 || x < 0;
        double arc;
        if (Math.abs(x) == Double.POSITIVE_INFINITY && Math.abs(y) == Double.POSITIVE_INFINITY) {
            arc = HALF_PI / 2;
        } else if (y == 0) {
            arc = 0;
        } else {
            arc = x == 0 ? HALF_PI : atan(Math.abs(y / x));
        }
        arc = back ? 2 * HALF_PI - arc : arc;
        return 1 / y < 0 || y < 0 ? -arc : arc;
    }

    public static boolean isNaN(Number v) {
        return Double.isNaN(v.doubleValue());
    }

    public static boolean isInfinite(Number v) {
        return Double.isInfinite(v.doubleValue());
    }
}
