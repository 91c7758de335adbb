package outbox

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// counted counts the rows of each output.
type counted struct{ rows int }

func (c *counted) Emit(_ int, b *batch.Batch) error {
	c.rows += b.Len()
	b.Release()
	return nil
}
func (c *counted) Watermark(element.Watermark) error { return nil }

// BenchmarkPending has many addresses wait for a message of 9 bytes to themselves
// each, and sends them all.
func BenchmarkPending(b *testing.B) {
	const addresses, rows = 300_000, 1000
	var set, sent time.Duration
	held := 0.0
	for b.Loop() {
		var options state.Options
		for _, s := range States() {
			options.Descriptors = append(options.Descriptors, state.Descriptor{Name: s.Name, Form: state.Entries})
		}
		backend, err := arena.Open(options)
		if err != nil {
			b.Fatal(err)
		}
		clock, out := int64(1_000_000), &counted{}
		config, _ := json.Marshal(Config{})
		o := New()
		err = o.Open(&operator.Context{
			Config: config, Inputs: []*schema.Schema{functions.Sent}, Outputs: []*schema.Schema{functions.Message, functions.Message}, State: backend, Output: out,
			Log: slog.New(slog.DiscardHandler), Clock: func() int64 { return clock }, Crowded: func() bool { return false }, Meter: &operator.Meter{},
		})
		if err != nil {
			b.Fatal(err)
		}
		builder := batch.NewBuilder(functions.Sent)
		begin := time.Now()
		for i := range addresses {
			id := fmt.Sprintf("acct-%d", i)
			for column, text := range map[int]string{
				functions.SentType: "bench.weir/alarm", functions.SentID: id, functions.SentTypename: functions.BytesTypename, functions.SentValue: "123456789",
				functions.SentCallerType: "bench.weir/alarm", functions.SentCallerID: id,
			} {
				builder.Column(column).AppendString(text)
			}
			builder.Column(functions.SentOp).AppendInt8(functions.OpDelay)
			builder.Column(functions.SentDelayMs).AppendInt64(int64(1000 + i))
			builder.Column(functions.SentToken).AppendNull()
			builder.EndRow(0)
			if builder.Len() == rows {
				if err := o.Process(0, builder.Finish("", 0)); err != nil {
					b.Fatal(err)
				}
			}
		}
		set += time.Since(begin)
		held = float64(backend.Stats().TotalBytes) / addresses
		begin = time.Now()
		for ; out.rows < addresses; clock += 50_000 {
			if err := o.Timers(clock); err != nil {
				b.Fatal(err)
			}
		}
		sent += time.Since(begin)
		backend.Close()
	}
	b.ReportMetric(held, "B/message")
	b.ReportMetric(float64(set.Nanoseconds())/float64(b.N*addresses), "ns/set")
	b.ReportMetric(float64(sent.Nanoseconds())/float64(b.N*addresses), "ns/sent")
}
