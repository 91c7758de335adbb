package functions;

import weir.Name;
import weir.Scalar;

/** A SQL function that returns the tax on an order. */
public class Taxes {
    /** Returns the tax on an amount in cents, at the country's rate. */
    @Scalar
    public static long tax(@Name("amount_cents") long amount, String country) {
        long percent = switch (country) {
            case "DE" -> 19;
            case "NO" -> 25;
            default -> throw new IllegalArgumentException("no tax is known for " + country); // fails only this row
        };
        return amount * percent / 100;
    }
}
