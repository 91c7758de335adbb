package outbox

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
)

// outputs records what each output emitted: the value and headers of a record, and the reason of a dead letter.
type outputs map[int][]string

func (o outputs) Emit(output int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		row := b.Row(i)
		if b.Schema.Equal(deadletter.Schema) {
			o[output] = append(o[output], strings.Clone(b.Columns[3].StringAt(row)))
			continue
		}
		text, headers := b.Columns[1].StringAt(row), &b.Columns[3]
		if !headers.Null(row) {
			entries := &headers.Children[0]
			for at, end := headers.Span(row); at < end; at++ {
				text += " " + entries.Children[0].StringAt(at) + "=" + entries.Children[1].StringAt(at)
			}
		}
		o[output] = append(o[output], strings.Clone(text))
	}
	return nil
}

func (outputs) Watermark(element.Watermark) error { return nil }

func TestARecordGoesToItsNamedTopicOrCarriesTheNameInAHeader(t *testing.T) {
	message, raw := functions.Message, schema.Raw()
	config, err := json.Marshal(Config{Egress: []string{"a/out", "a/out/alpha", "a/strict/alpha"}, DeadLetters: true})
	if err != nil {
		t.Fatal(err)
	}
	out, o := outputs{}, New()
	if err := o.Open(&operator.Context{
		Config: config, Inputs: []*schema.Schema{functions.Egress}, Outputs: []*schema.Schema{message, raw, raw, raw, message, deadletter.Schema},
		Output: out, Log: slog.New(slog.DiscardHandler), Clock: func() int64 { return 7 }, Meter: &operator.Meter{},
	}); err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(functions.Egress)
	for _, r := range [][2]string{
		{"a/out/alpha", functions.BytesTypename}, {"a/out/beta", functions.BytesTypename}, {"a/out/beta", "x/y"}, {"a/out", functions.BytesTypename},
		{"a/strict/alpha", functions.BytesTypename}, {"a/strict/beta", functions.BytesTypename}, {"a/out/two\nlines", functions.BytesTypename}, {"a/none", functions.BytesTypename},
	} {
		b.Column(functions.EgressName).AppendString(r[0])
		b.Column(functions.EgressTypename).AppendString(r[1])
		b.Column(functions.EgressKey).AppendNull()
		b.Column(functions.EgressValue).AppendString(r[0])
		b.Column(functions.EgressCallerType).AppendString("a/b")
		b.Column(functions.EgressCallerID).AppendString("x")
		b.EndRow(0)
	}
	if err := o.Process(0, b.Finish("", 0)); err != nil {
		t.Fatal(err)
	}
	for output, want := range map[int][]string{
		1: {"a/out/beta Weir-Topic=beta", "a/out/beta Weir-Typename=x/y Weir-Topic=beta", "a/out"}, 2: {"a/out/alpha"}, 3: {"a/strict/alpha"},
	} {
		if !slices.Equal(out[output], want) {
			t.Errorf("output %d has %q, want %q", output, out[output], want)
		}
	}
	letters := strings.Join(out[5], "; ")
	for _, want := range []string{`no egress "a/strict", and no egress is declared for topic "beta"`, `topic "two\nlines"`, `no egress "a/none"`} {
		if len(out[5]) != 3 || !strings.Contains(letters, want) {
			t.Errorf("dead letters %q, want %q among three", letters, want)
		}
	}
}
