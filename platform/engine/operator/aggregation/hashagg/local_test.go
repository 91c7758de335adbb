package hashagg

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

func TestLocalSendsOneRowPerHotKey(t *testing.T) {
	o := operatortest.Open(t, operatortest.Spec{
		Plan: func(config json.RawMessage, in []native.Input, _ []string) (native.Plan, error) {
			out, err := LocalOutput(in[0].Schema)
			return native.Plan{Config: config, Output: out}, err
		},
		New:    func() operator.Operator { return NewLocal() },
		Config: `{"keys":["k"],"calls":[]}`,
		Inputs: []native.Input{{Schema: schema.MustParse("k:int64")}},
	}, operatortest.KeepRows)
	defer o.Close()
	// emitted processes 100 rows, of which some have key 0 and the others have distinct keys.
	emitted := func(hot int) int {
		var rows []operatortest.Row
		for i := range 100 {
			rows = append(rows, operatortest.Of(0, int64(max(0, i-hot+1))))
		}
		before := len(o.Rows)
		o.Process(0, rows...)
		return len(o.Rows) - before
	}
	if all, most, few := emitted(100), emitted(60), emitted(10); all != 1 || most != 41 || few != 100 {
		t.Errorf("emitted %d, %d and %d rows, want 1, 41 and 100", all, most, few)
	}
	for range skippedBatches {
		if n := emitted(100); n != 100 {
			t.Fatalf("emitted %d rows of a batch that should be forwarded", n)
		}
	}
	if n := emitted(100); n != 1 {
		t.Errorf("emitted %d rows after the skipped batches, want 1", n)
	}
}
