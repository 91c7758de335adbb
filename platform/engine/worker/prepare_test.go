package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker"
)

// slow is an operator that has something to prepare.
type slow struct {
	operator.Operator
	prepare func(config string) error
}

var _ operator.Preparer = (*slow)(nil)

func (s slow) Prepare(_ context.Context, config json.RawMessage) error {
	return s.prepare(string(config))
}

func TestPrepareDoesSlowWorkWithoutStartingTasks(t *testing.T) {
	world := runtimetest.NewWorld(1, 10)
	var prepared []string
	var failure error
	w := worker.New(worker.Options{NewOperator: func(kind string) (operator.Operator, error) {
		op, err := world.NewOperator(kind)
		if kind != runtimetest.Count {
			return op, err
		}
		return slow{op, func(config string) error { prepared = append(prepared, config); return failure }}, err
	}})
	defer w.Close()
	g := graph("sink")
	g.Stages[1].Operators[0].Config = json.RawMessage(`{"module":"m"}`)
	if err := w.Prepare(t.Context(), g); err != nil || !slices.Equal(prepared, []string{`{"module":"m"}`}) || len(w.Jobs()) > 0 {
		t.Errorf("%v, prepared %q, running %v", err, prepared, w.Jobs())
	}
	failure = errors.New("it is gone")
	if err := w.Prepare(t.Context(), g); !errors.Is(err, failure) || !strings.Contains(err.Error(), "prepare operator count") {
		t.Errorf("%v", err)
	}
}
