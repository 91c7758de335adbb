package databasetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// MoveUniqueValues checks that a sink keyed by n can move values of the unique column s between rows.
// The rows function returns the table's rows, ordered by n.
func MoveUniqueValues(t *testing.T, sink connector.Sink, rows func() []string) {
	t.Helper()
	for i, step := range []struct {
		name, changes, want string
		rejected            int
	}{
		{"insert", "1:a 2:b 3:c", "1 a,2 b,3 c", 0},
		{"hand over", "1:old 4:a 1:older", "1 older,2 b,3 c,4 a", 0},
		{"swap", "2:tmp 3:b 2:c", "1 older,2 c,3 b,4 a", 0},
		{"rotate", "2:b 3:a 4:c", "1 older,2 b,3 a,4 c", 0},
		{"swap next to a true duplicate", "2:a 4:older 3:b", "1 older,2 a,3 b,4 c", 1},
	} {
		var lines []string
		for change := range strings.FieldsSeq(step.changes) {
			n, s, _ := strings.Cut(change, ":")
			lines = append(lines, fmt.Sprintf(`{"n":%s,"s":%q}`, n, s))
		}
		rejected := Put(t, sink, uint64(i+1), Made(t, Schema, lines...))
		if got := strings.Join(rows(), ","); got != step.want || len(rejected) != step.rejected {
			t.Fatalf("%s: got %s and rejected %q, want %s", step.name, got, rejected, step.want)
		}
	}
}
