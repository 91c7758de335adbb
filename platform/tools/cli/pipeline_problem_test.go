package cli

import "testing"

func TestTheCaretIsUnderItsCharacter(t *testing.T) {
	for _, c := range []struct {
		line   string
		column int
		want   string
	}{{"ab x", 4, "   "}, {"'ü' x", 5, "    "}, {"'日本' x", 6, "       "}, {"\ta\tx", 4, "\t \t"}, {"ab", 9, "  "}, {"ab", 0, ""}} {
		if got := under(c.line, c.column); got != c.want {
			t.Errorf("column %d of %q: got %q, want %q", c.column, c.line, got, c.want)
		}
	}
}
