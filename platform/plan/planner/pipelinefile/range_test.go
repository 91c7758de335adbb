package pipelinefile

import (
	"strings"
	"testing"
)

func TestParallelismIsANumberOrARange(t *testing.T) {
	for text, want := range map[string]struct {
		parallelism int
		follows     Range
		problem     string
	}{
		"4":                 {4, Range{}, ""},
		"{min: 2, max: 32}": {2, Range{2, 32}, ""},
		"{max: 8}":          {1, Range{1, 8}, ""},
		"{min: 3, max: 3}":  {3, Range{}, ""},
		"{min: 2}":          {0, Range{}, "is missing the 'max' field"},
		"{min: 9, max: 2}":  {0, Range{}, "minimum parallelism 9 is greater than the maximum 2"},
		"{max: 257}":        {0, Range{}, "1 to 256"},
		"{maximum: 4}":      {0, Range{}, "unknown field"},
	} {
		f, problems := Parse([]byte("pipeline: p\nparallelism: " + text + "\n"))
		switch {
		case want.problem != "":
			if len(problems) == 0 || !strings.Contains(problems[0].Message, want.problem) {
				t.Errorf("%s: %v, want %q", text, problems, want.problem)
			}
		case len(problems) > 0 || f.Parallelism != want.parallelism || f.Follows != want.follows:
			t.Errorf("%s: %d, %v, %v", text, f.Parallelism, f.Follows, problems)
		}
	}
}

func TestARangeOfSQLIsWrittenWithTwoDots(t *testing.T) {
	for text, want := range map[string]Range{"3": {3, 3}, "1..32": {1, 32}, "2 .. 4": {2, 4}, "0": {}, "4..2": {}, "1..": {}, "..4": {}, "1..257": {}, "1...4": {}, "": {}} {
		if got, ok := ParseRange(text); ok != (want != Range{}) || ok && got != want {
			t.Errorf("%q: %v, %v", text, got, ok)
		}
	}
}
