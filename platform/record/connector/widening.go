package connector

// The options that SQL sets for a database table with inferred columns, which can be widened later.
const (
	FailOnOverflow = "fail_on_overflow"
	RoundedColumns = "rounded_columns"
)

// PaddedColumns is the option in which SQL lists the key columns of a database sink whose values have a fixed length.
const PaddedColumns = "padded_columns"

// Collations is the option in which SQL lists the compared columns of a CDC table.
const Collations = "collations"
