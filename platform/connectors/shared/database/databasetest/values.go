package databasetest

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Coercions are input values that some columns store differently.
type Coercions struct {
	// Columns maps column types to the SQL that reads v without rounding it.
	Columns map[string]string
	// Values maps Weir's types to JSON values, which are separated by |.
	Values map[string]string
}

// Numbers are the Coercions.Values for numeric columns.
var Numbers = map[string]string{
	"int64":         `0|3|69|2024|16777217|16777218|9007199254740993`,
	"float64":       `0|3|1.5|1.6|1.25|0.123456789|2024`,
	"decimal(22,3)": `3.000|1.500|1.255|16777217|9007199254740993`,
	"utf8":          `"3"|"1.50"|"1.6"|"125e-3"|"2024"|"16777217"`,
}

// StoredValues writes each value to each column, with and without exact_numbers. The option must reject exactly those further
// values that the database changes. The sink function returns a sink without a key.
func StoredValues(t *testing.T, s Server, c Coercions, sink func(table string, columns *schema.Schema, exact bool) connector.Sink) {
	t.Helper()
	for column, read := range c.Columns {
		table, id := s.Table(t, "id int, v "+column), 0
		for typ, list := range c.Values {
			columns, values := schema.MustParse("id:int32,v:"+typ), strings.Split(list, "|")
			write := func(exact bool) (stored []string) {
				first, to := id, sink(table, columns, exact)
				defer to.Close()
				var lines []string
				for _, value := range values {
					lines, id = append(lines, fmt.Sprintf(`{"id":%d,"v":%s}`, id, value)), id+1
				}
				rejected := Put(t, to, uint64(id), Made(t, columns, lines...))
				stored = s.Rows(t, fmt.Sprintf("SELECT id - %d, %s FROM %s WHERE id >= %[1]d ORDER BY id", first, read, table))
				if len(stored)+len(rejected) != len(values) {
					t.Errorf("%s into %s: stored %q and rejected %q", typ, column, stored, rejected)
				}
				return stored
			}
			unchanged := slices.DeleteFunc(write(false), func(row string) bool {
				index, stored, _ := strings.Cut(row, " ")
				i, _ := strconv.Atoi(index)
				return !sameValue(strings.Trim(values[i], `"`), stored)
			})
			if got := write(true); !slices.Equal(got, unchanged) {
				t.Errorf("%s %s into %s: stored %q, want %q", typ, values, column, got, unchanged)
			}
		}
	}
}

// sameValue compares numbers, and other texts without their trailing zeros.
func sameValue(a, b string) bool {
	x, isNumber := new(big.Rat).SetString(a)
	if y, ok := new(big.Rat).SetString(b); ok && isNumber {
		return x.Cmp(y) == 0
	}
	return b != "" && strings.TrimRight(a, "0:. ") == strings.TrimRight(b, "0:. ")
}

// Dates are the Coercions of a date column.
var Dates = Coercions{map[string]string{"date": "v"}, map[string]string{"utf8": `"2024-01-02"|"2024-01-02 00:00:00"|"2024-01-02 10:00:01"|"2024-01-02 10:00:01.12"`}}
