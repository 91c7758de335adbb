package operatortest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// Translated returns the spec of the SQL operator that runs a pipeline file's operator; see native.Translator.
func (s Spec) Translated(plan any, create func() operator.Operator) Spec {
	original := s.Plan
	s.New = create
	s.Plan = func(config json.RawMessage, inputs []native.Input, key []string) (native.Plan, error) {
		p, err := callPlan(original, config, inputs, key)
		if err != nil {
			return p, err
		}
		translator, ok := p.Config.(native.Translator)
		if !ok {
			return p, fmt.Errorf("a %T cannot be translated", p.Config)
		}
		_, translated, err := translator.Translate(inputs, p.Output)
		if err != nil {
			return p, err
		}
		if config, err = json.Marshal(translated); err != nil {
			return p, err
		}
		return callPlan(plan, config, inputs, key)
	}
	return s
}

// SameOutput feeds two operators the same batches. It compares their schemas, their rows with kinds, times and order, the
// rows that they reject, and whether they fail.
func SameOutput(t *testing.T, gotSpec, wantSpec Spec, seed uint64, longest int, events []Event) {
	t.Helper()
	var runs [2]*Run
	var failed [2]error
	for i, spec := range []Spec{gotSpec, wantSpec} {
		spec.DeadLetters = true
		runs[i] = Open(t, spec, KeepRows)
		r := rand.New(rand.NewPCG(seed, 0))
		for rest := events; len(rest) > 0 && failed[i] == nil; {
			input, n := rest[0].Input, 1+r.IntN(longest)
			var rows []Row
			for ; len(rest) > 0 && len(rows) < n && rest[0].Input == input; rest = rest[1:] {
				rows = append(rows, rest[0].Row)
			}
			before, rejected := len(runs[i].Rows), len(runs[i].Refused)
			if failed[i] = runs[i].Operator.Process(input, Batch(r, spec.Inputs[input].Schema, rows)); failed[i] != nil {
				runs[i].Rows, runs[i].Refused = runs[i].Rows[:before], runs[i].Refused[:rejected] // a failed job commits nothing
			}
		}
		runs[i].Close()
		for j, text := range runs[i].Refused {
			runs[i].Refused[j], _, _ = strings.Cut(text, ": ")
		}
	}
	got, want := runs[0], runs[1]
	if !got.Plan.Output.Equal(want.Plan.Output) || gotSpec.Output(t).Changelog != wantSpec.Output(t).Changelog {
		t.Errorf("the output is %s (changelog: %t), want %s (%t)", got.Plan.Output, gotSpec.Output(t).Changelog, want.Plan.Output, wantSpec.Output(t).Changelog)
	}
	if (failed[0] == nil) != (failed[1] == nil) || !slices.Equal(got.Refused, want.Refused) {
		t.Errorf("%s: got the error %v and rejected %q, want %v and %q", gotSpec.Config, failed[0], got.Refused, failed[1], want.Refused)
	}
	Equal(t, gotSpec.Config, got.Rows, want.Rows)
}
