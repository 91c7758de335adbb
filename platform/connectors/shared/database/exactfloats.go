package database

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// ExactFloatsField is the option that keeps a source from rounding values to FLOAT or DOUBLE.
var ExactFloatsField = connector.Field{
	Name: "exact_floats", Type: connector.Flag, Role: connector.RoleEncoding,
	Doc: "If set, a value that a FLOAT or DOUBLE column cannot represent becomes a dead letter instead of being rounded. Weir sets this option " +
		"when it infers such a column of a CDC table, because that column can be widened later. In MySQL, it also restricts a BOOLEAN column to 0 and 1.",
}

// ProtectFloats sets ExactFloatsField in the description of a table that has a floating-point column or one of the other
// kinds, unless the option is given.
func ProtectFloats(d *connector.Description, given connector.Values, others ...schema.Kind) {
	if d.Columns != nil && hasFloats(d.Columns, others) && !slices.Contains(given.Given(), ExactFloatsField.Name) {
		d.Options = map[string]string{ExactFloatsField.Name: "true"}
	}
}

// NormalizeExactFloats removes ExactFloatsField if it affects none of the columns. The other kinds are as in ProtectFloats.
func NormalizeExactFloats(s connector.Settings, columns *schema.Schema, others ...schema.Kind) {
	if columns != nil && !hasFloats(columns, others) {
		delete(s, ExactFloatsField.Name)
	}
}

func hasFloats(columns *schema.Schema, others []schema.Kind) bool {
	return slices.ContainsFunc(columns.Fields, func(f schema.Field) bool {
		t := &f.Type
		for t.Kind == schema.List {
			t = t.Elem
		}
		return t.Kind == schema.Float32 || t.Kind == schema.Float64 || slices.Contains(others, t.Kind)
	})
}

// maxFloatDigits is the number of decimal digits that identify any FLOAT.
const maxFloatDigits = 9

// CheckFloat returns an error if a number is neither the exact value of a FLOAT nor a form in which databases print one.
func CheckFloat(text []byte) error {
	wide, err := strconv.ParseFloat(string(text), 64)
	narrow, _ := strconv.ParseFloat(string(text), 32) // infinite if it overflows
	if err != nil || narrow == wide || math.IsNaN(wide) {
		return nil //nolint:nilerr // AppendScalar reports an invalid number
	}
	shortest := strconv.FormatFloat(math.Abs(narrow), 'e', -1, 32)
	decimals := max(strings.IndexByte(shortest, 'e')-len("0."), 0)
	// If two shortest forms are equally close, PostgreSQL prints the even one, and Go may print the other.
	forms := []string{strconv.FormatFloat(narrow, 'g', -1, 32), strconv.FormatFloat(narrow, 'e', decimals, 64)}
	if math.Abs(narrow) > 1<<24 { // PostgreSQL adds digits if the shortest form lies halfway between two FLOATs
		for digits := 1; digits <= maxFloatDigits; digits++ {
			forms = append(forms, strconv.FormatFloat(narrow, 'g', digits, 64))
		}
	}
	for _, form := range forms {
		if value, err := strconv.ParseFloat(form, 64); err == nil && value == wide {
			return nil
		}
	}
	return InvalidValue(text, "does not fit a FLOAT without rounding")
}

// CheckExact returns an error if a column of a floating-point kind would round a number. A DOUBLE accepts its exact
// values and their shortest forms.
func CheckExact(kind schema.Kind, text []byte) error {
	if kind == schema.Float32 {
		return CheckFloat(text)
	}
	value, finite := new(big.Rat).SetString(string(text))
	if !finite {
		return nil
	}
	nearest, exact := value.Float64()
	if shortest, finite := new(big.Rat).SetString(strconv.FormatFloat(nearest, 'g', -1, 64)); exact || finite && shortest.Cmp(value) == 0 {
		return nil
	}
	return InvalidValue(text, "does not fit a DOUBLE without rounding")
}
