package functions;

import weir.Function;
import weir.Name;

/** Adds tax to orders. */
public class Taxes {
    private static final long PERCENT = 19;

    /** An input row. Each component is a column. */
    public record Order(String id, @Name("amount_cents") long amount) {}

    /** An output row. */
    public record Taxed(String id, @Name("amount_cents") long amount, @Name("tax_cents") long tax) {}

    /** Adds tax to an order. */
    @Function
    public static Taxed tax(Order order) {
        if (order.amount() < 0) {
            throw new IllegalArgumentException("the amount is negative"); // fails only this row
        }
        return new Taxed(order.id(), order.amount(), order.amount() * PERCENT / 100);
    }
}
