package database

import "testing"

// The valid values are what PostgreSQL prints for a real column.
func TestCheckFloatAcceptsOnlyPrintedFloats(t *testing.T) {
	for text, valid := range map[string]bool{
		"0.1": true, "1": true, "0.00024414062": true, "-0.00024414062": true, "7.038531e-26": true, "1.2345679e+06": true, "Infinity": true,
		"1234567.89": false, "16777217.123": false, "0.123456789": false, "1e+300": false,
	} {
		if err := CheckFloat([]byte(text)); (err == nil) != valid {
			t.Errorf("CheckFloat(%s) = %v, want valid: %t", text, err, valid)
		}
	}
}
