package dispatch

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
)

// output notes how many rows each batch had.
type output struct{ rows []int }

func (o *output) Emit(_ int, b *batch.Batch) error {
	o.rows = append(o.rows, b.Len())
	b.Release()
	return nil
}

func (*output) Watermark(element.Watermark) error { return nil }

func TestSmallBatchesArePutTogetherUnlessTheirMessagesAreLarge(t *testing.T) {
	for _, c := range []struct {
		name  string
		bytes int
		want  []int
	}{{"small", 100, []int{6}}, {"large", 200 << 10, []int{2, 2, 2}}} {
		t.Run(c.name, func(t *testing.T) {
			alive := batch.Live()
			out := &output{}
			o := New()
			err := o.Open(&operator.Context{Config: []byte(`{"types":["a/b"]}`), Outputs: []*schema.Schema{functions.Message, functions.Message}, Output: out, Clock: func() int64 { return 0 }})
			if err != nil {
				t.Fatal(err)
			}
			for range 3 {
				if err := o.Process(0, messages(2, c.bytes)); err != nil {
					t.Fatal(err)
				}
			}
			if err := o.Flush(); err != nil {
				t.Fatal(err)
			}
			if len(out.rows) != len(c.want) || out.rows[0] != c.want[0] {
				t.Errorf("batches of %v rows, want %v", out.rows, c.want)
			}
			if n := batch.Live(); n != alive {
				t.Errorf("%d batches or buffers are still alive", n-alive)
			}
		})
	}
}

func messages(n, bytes int) *batch.Batch {
	b := batch.NewBuilder(functions.Message)
	for range n {
		b.Column(functions.MessageType).AppendString("a/b")
		b.Column(functions.MessageID).AppendString("ann")
		b.Column(functions.MessageCallerType).AppendNull()
		b.Column(functions.MessageCallerID).AppendNull()
		b.Column(functions.MessageTypename).AppendString("x/y")
		b.Column(functions.MessageValue).AppendBytes(make([]byte, bytes))
		b.EndRow(0)
	}
	return b.Finish("", 0)
}
