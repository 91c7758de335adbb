package recursive

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// noInput is the value of step.prebuilt for a step that reads all its inputs in every iteration.
const noInput = -1

// term runs the steps of the recursive term.
type term struct {
	steps   []*step
	streams []*stream
}

// step is a running Step.
type step struct {
	kind stepKind
	ctx  operator.Context
	op   operator.Operator // nil between iterations, unless it serves all of them
	// prebuilt is the input from which a join builds its hash table once, so that the cost of an iteration does not depend
	// on the size of that input.
	prebuilt int
}

// stream passes batches to the steps that read it. It implements operator.Output.
type stream struct {
	readers []reader
	result  func(*batch.Batch) error // set for the last stream
}

type reader struct {
	step  *step
	input int
}

func (r reader) prebuilt() bool { return r.step.prebuilt == r.input }

func (s *stream) Emit(_ int, b *batch.Batch) error {
	if s.result != nil {
		return s.result(b)
	}
	defer b.Release()
	return s.share(b)
}

// share passes a batch to all readers without taking the caller's reference.
func (s *stream) share(b *batch.Batch) error {
	for _, r := range s.readers {
		b.Retain()
		if err := r.step.op.Process(r.input, b.View()); err != nil {
			return err
		}
	}
	return nil
}

func (*stream) Watermark(element.Watermark) error { return nil }

// newTerm connects the steps. result takes the rows that they return.
func newTerm(ctx *operator.Context, c *Config, result func(*batch.Batch) error) (*term, error) {
	planned, err := c.planSteps(ctx.Inputs)
	if err != nil {
		return nil, err
	}
	t := &term{}
	for range ctx.Inputs {
		t.streams = append(t.streams, &stream{})
	}
	for i, config := range c.Steps {
		out := &stream{}
		s := &step{kind: stepKinds[config.Kind], ctx: *ctx, prebuilt: noInput}
		s.ctx.Config, s.ctx.Inputs, s.ctx.Outputs, s.ctx.Key, s.ctx.Output = planned[i].Config, planned[i].Inputs, planned[i].Outputs, planned[i].Key, out
		s.ctx.Refuse = failRecursion
		for input, number := range config.Inputs {
			t.streams[number].readers = append(t.streams[number].readers, reader{s, input})
			if number > 0 && number < len(ctx.Inputs) && config.Kind == hashjoin.Kind && hashjoin.CanPrebuild(s.ctx.Config, input) {
				s.prebuilt = input
			}
		}
		t.steps, t.streams = append(t.steps, s), append(t.streams, out)
	}
	t.streams[len(t.streams)-1].result = result
	return t, nil
}

// failRecursion fails the query for a row error, because all rows that follow from the row would be missing too.
func failRecursion(reason string, _ *batch.Batch, _ int) error {
	return &native.RowError{Permanent: true, Text: "cannot compute a row of the recursive query: " + reason}
}

// run evaluates the term once. inputs contains the rows of the previous iteration, followed by the other inputs.
func (t *term) run(inputs []*spill.Buffer) error {
	for _, s := range t.steps {
		if err := s.open(); err != nil {
			return err
		}
	}
	for number, rows := range slices.Backward(inputs) {
		if err := t.streams[number].replay(rows, number == 0); err != nil {
			return err
		}
	}
	for i, s := range t.steps { // all inputs of a step precede it, so they have ended
		if err := t.streams[len(inputs)+i].end(); err != nil {
			return err
		}
		if !s.kind.stateless && s.prebuilt == noInput {
			if err := s.close(); err != nil {
				return err
			}
		}
	}
	return nil
}

// replay passes the rows of a buffer to the readers that require them, and ends the stream. It frees the rows if once is
// set, or if all readers keep their own copy.
func (s *stream) replay(rows *spill.Buffer, once bool) error {
	if len(s.readers) == 0 && !once {
		return nil
	}
	if once || !slices.ContainsFunc(s.readers, func(r reader) bool { return !r.prebuilt() }) {
		if err := rows.Drain(s.share); err != nil {
			return err
		}
	}
	for i := range rows.Blocks() {
		if err := rows.Visit(i, s.share); err != nil {
			return err
		}
	}
	err := s.end()
	s.readers = slices.DeleteFunc(s.readers, reader.prebuilt)
	return err
}

func (s *stream) end() error {
	for _, r := range s.readers {
		if err := r.step.op.EndOfInput(r.input); err != nil {
			return err
		}
	}
	return nil
}

func (s *step) open() error {
	switch {
	case s.op != nil:
		return nil
	case s.prebuilt != noInput:
		s.op = hashjoin.NewPrebuilt(s.prebuilt)
	default:
		s.op = s.kind.new()
	}
	return s.op.Open(&s.ctx)
}

func (s *step) close() error {
	op := s.op
	if s.op = nil; op == nil {
		return nil
	}
	return op.Close()
}

func (t *term) close() (err error) {
	for _, s := range t.steps {
		err = errors.Join(err, s.close())
	}
	return err
}
