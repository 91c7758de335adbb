package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestGoldenFilesMayContainReleasedDeadLetterReasons(t *testing.T) {
	const released, reworded = `column "n": want int32, have the string "late" (byte 9)`, `column "n": expected INT, got string "late" at byte 9`
	letters := func(count int, value, reason string) []goldenRow {
		line := fmt.Sprintf(`{"@output":"dead_letters","value":%q,"reason":%q}`+"\n", value, reason)
		rows, err := parseGolden([]byte(strings.Repeat(line, count)))
		if err != nil {
			t.Fatal(err)
		}
		return rows
	}
	for name, c := range map[string]struct {
		want, got []goldenRow
		equal     bool
	}{
		"a reworded reason":      {letters(2, "a", released), letters(2, "a", reworded), true},
		"a function's trap":      {letters(1, "a", "the function refused the record without a reason"), letters(1, "a", "rejected"), true},
		"another record":         {letters(1, "a", released), letters(1, "b", reworded), false},
		"another column":         {letters(1, "a", released), letters(1, "a", `column "m": expected INT, got true`), false},
		"one letter too many":    {letters(1, "a", released), letters(2, "a", reworded), false},
		"one letter too few":     {letters(2, "a", released), letters(1, "a", reworded), false},
		"a function's own error": {letters(1, "a", "amount is not positive"), letters(1, "a", "amount is missing"), false},
		"the same template":      {letters(1, "a", "want int32, have 1.5"), letters(1, "a", "want int64, have 1.5"), false},
	} {
		if diff := compareGolden(c.want, c.got); (diff == "") != c.equal {
			t.Errorf("%s: diff %q, want equal: %t", name, diff, c.equal)
		}
	}
}
