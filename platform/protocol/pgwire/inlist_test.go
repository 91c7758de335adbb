package pgwire_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestTenThousandValuesInAList(t *testing.T) {
	conn := dial(t, weirURL(startWeir(t)))
	list := func(format string) (items []string) {
		for i := 2; i <= 10_001; i++ {
			items = append(items, fmt.Sprintf(format, i, i-1))
		}
		return items
	}
	numbers, placeholders := list("%[1]d"), strings.Join(list("$%[2]d"), ", ")
	for _, c := range []struct {
		condition, want string
		parameters      []string
	}{
		{"n IN (" + strings.Join(numbers, ", ") + ")", "b", nil},
		{"n NOT IN (" + placeholders + ")", "a; c; d; f", numbers},
		{"s IN (" + placeholders + ")", "d", numbers},
		{"f IN (" + strings.Join(list("%[1]d.5"), ", ") + ")", "a; f", nil},
		{"n = ANY($1)", "b", []string{"{" + strings.Join(numbers, ",") + "}"}},
		{"n <> ALL(ARRAY[" + strings.Join(numbers, ", ") + "])", "a; c; d; f", nil},
		{"(n, g) IN (" + strings.Join(list("(%[1]d, 'x')"), ", ") + ")", "b", nil},
	} {
		if got := run(t.Context(), conn, "SELECT k FROM v WHERE "+c.condition+" ORDER BY k", c.parameters...).String(); got != c.want {
			t.Errorf("%.40s: got %.300s, want %s", c.condition, got, c.want)
		}
	}
}
