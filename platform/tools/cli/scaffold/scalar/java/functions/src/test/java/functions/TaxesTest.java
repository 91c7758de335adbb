package functions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;

class TaxesTest {
    @Test
    void theTaxIsThatOfTheCountry() {
        assertEquals(250, Taxes.tax(1000, "NO"));
        assertThrows(IllegalArgumentException.class, () -> Taxes.tax(1000, "XX"));
    }
}
