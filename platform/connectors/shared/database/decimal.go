package database

import "github.com/weirstream/weir/abi/schema"

// DecimalType returns the nullable type for the values of a database's decimal type. Wider ones are read as strings.
func DecimalType(precision, scale int) schema.Type {
	if precision > schema.MaxPrecision {
		return schema.Of(schema.Utf8).Null()
	}
	return schema.DecimalOf(precision, scale).Null()
}
