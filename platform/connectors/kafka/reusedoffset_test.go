package kafka

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// A position whose last record has another time is what a reader holds after the brokers have reused its offsets.
func TestAReusedOffsetIsDataLost(t *testing.T) {
	c, name := tool(t), topic(t, 1)
	produce(t, c, name, 1, 0, 10)
	next := func(policy connector.LostPolicy, at connector.Position) (connector.Fetch, error) {
		r, err := sourceOf(t, SourceConfig{Topic: name, OnDataLost: policy}).Open(t.Context(), connector.Split{ID: "0"}, at)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		f, err := r.Next(t.Context())
		if f.Batch != nil {
			t.Cleanup(f.Batch.Release)
		}
		return f, err
	}
	first, err := next(connector.FailOnLoss, nil)
	if err != nil {
		t.Fatal(err)
	}
	at, err := parsePosition(first.After)
	if err != nil || at.Last.Offset != at.Offset-1 {
		t.Fatalf("position %s: %v", first.After, err)
	}
	produce(t, c, name, 1, 10, 10)
	if f, err := next(connector.FailOnLoss, at.encode()); err != nil || f.Batch.Columns[0].IntAt(0) != at.Offset {
		t.Errorf("the unchanged position returns %+v, %v", f, err)
	}
	at.Last.Millis--
	if _, err := next(connector.FailOnLoss, at.encode()); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("got %v, want data_lost", err)
	}
	if f, err := next(connector.SkipLoss, at.encode()); err != nil || f.Skipped == nil || f.Batch.Columns[0].IntAt(0) != at.Offset {
		t.Errorf("skipping the loss returns %+v, %v", f, err)
	}
}
