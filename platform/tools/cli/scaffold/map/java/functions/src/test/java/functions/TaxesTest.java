package functions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import functions.Taxes.Order;
import functions.Taxes.Taxed;
import java.util.List;
import org.junit.jupiter.api.Test;
import weir.testing.Harness;

class TaxesTest {
    @Test
    void aNegativeAmountFailsItsRowAlone() {
        Harness h = new Harness("tax");
        h.send(new Order("a", -1), new Order("b", 100));
        assertTrue(h.failures().get(0).endsWith("the amount is negative"));
        assertEquals(List.of(new Taxed("b", 100, 19)), h.rows("out", Taxed.class));
    }
}
