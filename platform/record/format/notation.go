package format

import "fmt"

// CheckNotation validates the options that describe how text formats spell numbers and dates.
func (o *Options) CheckNotation() error {
	if o.Decimal != "" && o.Decimal != "." && o.Decimal != "," {
		return fmt.Errorf("invalid decimal separator %q: expected a period or a comma", o.Decimal)
	}
	if o.Dates != "" && o.Dates != "dmy" && o.Dates != "mdy" {
		return fmt.Errorf("invalid date order %q: expected dmy or mdy", o.Dates)
	}
	return nil
}
