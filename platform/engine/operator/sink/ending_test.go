package sink

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// deaf is a sink whose server accepts connections and never responds.
type deaf struct{ connector.DirectSink }

func (deaf) Open(ctx context.Context, _ connector.WriterID) (connector.Writer, error) {
	return &deafWriter{life: ctx}, nil
}

type deafWriter struct {
	connector.DirectWriter
	life context.Context
}

var errHungUp = errors.New("hung up")

func (d *deafWriter) Write(*batch.Batch) error {
	<-d.life.Done()
	return errHungUp
}

func TestATaskStopsWhileItsSinkWaitsForAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ending, endTask := context.WithCancel(context.Background())
		defer endTask()
		meter := &operator.Meter{}
		op := New(Deps{Open: func(context.Context, string, json.RawMessage, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return deaf{}, nil
		}})
		if err := op.Open(&operator.Context{
			Config: json.RawMessage(`{"guarantee":"at_least_once"}`), Inputs: []*schema.Schema{rowSchema}, Log: slog.New(slog.DiscardHandler),
			Meter: meter, Lifetime: ending, Fail: func(err error) { t.Error(err) }, Published: func(uint64) {},
		}); err != nil {
			t.Fatal(err)
		}
		wrote := make(chan error)
		go func() {
			b := batch.NewBuilder(rowSchema)
			b.Column(0).AppendString("k")
			b.Column(1).AppendInt64(1)
			b.EndRow(1)
			wrote <- op.Process(0, b.Finish("", 0))
		}()
		time.Sleep(10 * time.Second)
		if got := meter.Newest(); got.Text != silent || got.Since == 0 {
			t.Errorf("people see %+v", got)
		}
		endTask()
		if err := <-wrote; !errors.Is(err, context.Canceled) || !errors.Is(err, errHungUp) {
			t.Error(err)
		}
		if err := op.Close(); err != nil {
			t.Error(err)
		}
	})
}
