package calc

import (
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// lengths records the lengths of the strings in the first column, and the size of the largest batch.
type lengths struct {
	all     []int
	largest int
	refused []string
}

func (l *lengths) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	l.largest = max(l.largest, b.Size())
	for i := range b.Len() {
		l.all = append(l.all, len(b.Columns[0].BytesAt(b.Row(i))))
	}
	return nil
}

func (l *lengths) Watermark(element.Watermark) error { return nil }

var count = expr.Column("n", sqltype.Of(sqltype.Int))

// evaluate computes a string for each of the counts, in one batch.
func evaluate(t *testing.T, value *expr.Node, account *memory.Account, counts ...int) (*lengths, error) {
	t.Helper()
	config, err := json.Marshal(Config{Columns: []Column{{"s", value}}})
	if err != nil {
		t.Fatal(err)
	}
	in, out, o := schema.MustParse("n:int32"), &lengths{}, New()
	err = o.Open(&operator.Context{
		Config: config, Inputs: []*schema.Schema{in}, Output: out, Memory: account, Log: slog.New(slog.DiscardHandler), Clock: func() int64 { return 0 },
		Refuse: func(reason string, _ *batch.Batch, _ int) error {
			out.refused = append(out.refused, reason)
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var rows []operatortest.Row
	for _, n := range counts {
		rows = append(rows, operatortest.Of(0, int64(n)))
	}
	return out, o.Process(0, operatortest.Batch(nil, in, rows))
}

func TestExpandingExpressionsEmitBoundedBatches(t *testing.T) {
	counts := make([]int, 300)
	for i := range counts {
		counts[i] = []int{1, 300_000 + i, 7}[i/100]
	}
	xs := call(t, "REPEAT", expr.Text("x"), count)
	for name, c := range map[string]struct {
		value  *expr.Node
		factor int
	}{
		"REPEAT":  {xs, 1},
		"LPAD":    {call(t, "LPAD", expr.Text("a"), count, expr.Text("b")), 1},
		"CONCAT":  {call(t, "CONCAT", xs, xs), 2},
		"ELEMENT": {call(t, "ELEMENT", call(t, "ARRAY", xs)), 1},
	} {
		account := memory.NewRoot(0)
		out, err := evaluate(t, c.value, account, counts...)
		if err != nil || !slices.EqualFunc(out.all, counts, func(got, n int) bool { return got == c.factor*n }) {
			t.Errorf("%s: got %d rows with the wrong lengths, or %v", name, len(out.all), err)
		}
		if usage := account.Usage(); out.largest > expr.MaxBatchBytes || usage.Peak == 0 || usage.Used != 0 {
			t.Errorf("%s: a batch has %d bytes, and the account is %+v", name, out.largest, usage)
		}
	}
}

func TestAnOversizedRowIsADeadLetter(t *testing.T) {
	xs := call(t, "REPEAT", expr.Text("x"), count)
	parts := call(t, "SPLIT", xs, expr.Text("x"))
	for name, value := range map[string]*expr.Node{
		"REPLACE":        call(t, "REPLACE", xs, expr.Text("x"), xs),
		"REGEXP_REPLACE": call(t, "REGEXP_REPLACE", xs, expr.Text("x"), xs),
		"CONCAT":         call(t, "CONCAT", slices.Repeat([]*expr.Node{xs}, 700)...),
		"ARRAY_JOIN":     call(t, "ARRAY_JOIN", parts, xs),
		"ARRAY":          call(t, "ARRAY_JOIN", call(t, "ARRAY_CONCAT", slices.Repeat([]*expr.Node{parts}, 20)...), expr.Text("")),
	} {
		out, err := evaluate(t, value, nil, 2, 200_000, 3)
		if err != nil || len(out.all) != 2 || len(out.refused) != 1 || !strings.Contains(out.refused[0], "limit of 128MiB") {
			t.Errorf("%s: got lengths %v, dead letters %q and error %v", name, out.all, out.refused, err)
		}
	}
}

func TestARowThatExceedsTheAccountFailsTheJob(t *testing.T) {
	var limit *memory.LimitError
	if _, err := evaluate(t, call(t, "REPEAT", expr.Text("x"), count), memory.NewRoot(10<<20), 5, 4<<20); !errors.As(err, &limit) {
		t.Errorf("got %v, want the memory limit", err)
	}
}
