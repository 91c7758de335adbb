package pipelinefile

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func TestParallelismIsANumberOrARange(t *testing.T) {
	for text, want := range map[string]struct {
		parallelism int
		follows     pipelinespec.Range
		problem     string
	}{
		"4":                 {4, pipelinespec.Range{}, ""},
		"{min: 2, max: 32}": {2, pipelinespec.Range{Least: 2, Most: 32}, ""},
		"{max: 8}":          {1, pipelinespec.Range{Least: 1, Most: 8}, ""},
		"{min: 3, max: 3}":  {3, pipelinespec.Range{}, ""},
		"{min: 2}":          {0, pipelinespec.Range{}, "is missing the 'max' field"},
		"{min: 9, max: 2}":  {0, pipelinespec.Range{}, "minimum parallelism 9 is greater than the maximum 2"},
		"{max: 257}":        {0, pipelinespec.Range{}, "1 to 256"},
		"{maximum: 4}":      {0, pipelinespec.Range{}, "unknown field"},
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

func TestASQLRangeIsWrittenWithTwoDots(t *testing.T) {
	for text, want := range map[string]pipelinespec.Range{"3": {Least: 3, Most: 3}, "1..32": {Least: 1, Most: 32}, "2 .. 4": {Least: 2, Most: 4}, "0": {}, "4..2": {}, "1..": {}, "..4": {}, "1..257": {}, "1...4": {}, "": {}} {
		if got, ok := pipelinespec.ParseRange(text); ok != (want != pipelinespec.Range{}) || ok && got != want {
			t.Errorf("%q: %v, %v", text, got, ok)
		}
	}
}
