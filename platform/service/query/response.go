package query

import (
	"context"
	"fmt"
	"slices"
	"sync"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format/json"
)

// A response is sent when it reaches either limit.
const (
	portionRows  = 1000
	portionBytes = 512 << 10
)

// copiesPerPortion is how many copies of a response can exist while it is encoded and sent.
const copiesPerPortion = 4

// portion is a response and the memory that is reserved for it.
type portion struct {
	response *weirv1.RunQueryResponse
	reserved int64
}

// answers carries the rows of a query to its client. A slow client backpressures the query.
type answers struct {
	ctx      context.Context
	account  *memory.Account
	portions chan portion
	// fail ends the query when a row cannot be decoded or computed.
	fail         context.CancelCauseFunc
	sources      map[string]bool         // by operator ID
	inferred     []string                // see Job.Inferred
	sampled      []string                // see Job.Sampled
	filters      map[string]SourceFilter // see Job.Filters
	cutoff       *cutoffCheck
	skipsInvalid bool // see Job.SkipsInvalid
	nonFinite    bool // see Service.KeepNonFinite

	mu      sync.Mutex // guards what follows
	refused uint64
	reason  string
}

func newAnswers(ctx context.Context, account *memory.Account) *answers {
	return &answers{ctx: ctx, account: account, portions: make(chan portion)}
}

// put hands over a response whose rows have the given size.
func (a *answers) put(m *weirv1.RunQueryResponse, bytes int) error {
	p := portion{m, copiesPerPortion * int64(bytes)}
	if err := a.account.Reserve(p.reserved); err != nil {
		return err
	}
	select {
	case a.portions <- p:
		return nil
	case <-a.ctx.Done():
		return context.Cause(a.ctx)
	}
}

func (a *answers) send(p portion, send Send) error {
	defer a.account.Release(p.reserved)
	return send(p.response)
}

// finish reports the rejected rows once the job has ended.
func (a *answers) finish(send Send) error {
	if err := a.cutoff.verdict(); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refused == 0 {
		return nil
	}
	return send(&weirv1.RunQueryResponse{RejectedRows: a.refused, Reason: a.reason})
}

// answer is the sink of a query, or that of its dead letters, which are counted.
type answer struct {
	*answers
	letters  bool
	encoder  *json.Encoder
	compiled map[string]compiledFilter // by source
}

// Open implements operator.Operator.
func (a *answer) Open(ctx *operator.Context) error {
	a.letters = planner.IsDeadLetters(ctx.Operator)
	if a.encoder = json.NewEncoder(ctx.Inputs[0]); a.nonFinite {
		a.encoder.KeepNonFinite()
	}
	if a.letters {
		return a.compileFilters()
	}
	return nil
}

func (a *answer) compileFilters() (err error) {
	a.compiled = map[string]compiledFilter{}
	for source, filter := range a.filters {
		if a.compiled[source], err = filter.compile(); err != nil {
			return fmt.Errorf("compile the filter of source %s: %w", source, err)
		}
	}
	return nil
}

// Process implements operator.Operator.
func (a *answer) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if a.letters {
		for i := range b.Len() {
			if err := a.reject(b, b.Row(i)); err != nil {
				a.fail(err)
				break
			}
		}
		return nil
	}
	if err := a.cutoff.observe(b); err != nil {
		return err
	}
	m, bytes := &weirv1.RunQueryResponse{}, 0
	var row []byte
	for i := range b.Len() {
		row = a.encoder.AppendValues(row[:0], b.Columns, b.Row(i))
		if b.Kinds != nil {
			m.Kinds = append(m.Kinds, b.Kind(b.Row(i)))
		}
		if m.Rows, bytes = append(m.Rows, string(row)), bytes+len(row); len(m.Rows) == portionRows || bytes >= portionBytes {
			if err := a.put(m, bytes); err != nil {
				return err
			}
			m, bytes = &weirv1.RunQueryResponse{}, 0
		}
	}
	if len(m.Rows) == 0 {
		return nil
	}
	return a.put(m, bytes)
}

// reject handles a dead letter. It returns an error if the result would lack a row, and otherwise counts the record. In a topic
// with an inferred schema, only JSON objects are rows.
func (a *answer) reject(letters *batch.Batch, row int) error {
	field := func(column int) []byte { return letters.Columns[column].BytesAt(row) }
	topic, source := string(field(topicColumn)), string(field(operatorColumn))
	switch guessed := slices.Contains(a.inferred, topic) || slices.Contains(a.sampled, source); {
	case !a.sources[source]:
		return &EvaluationError{Reason: string(field(reasonColumn))}
	case a.skipsInvalid:
	case !guessed:
		return &EvaluationError{Reason: fmt.Sprintf("a record does not fit table %s: %s; correct the table, or skip such records with SET 'pipeline.errors' = 'dead_letter'",
			source, field(reasonColumn))}
	case isJSONObject(field(valueColumn)):
		if a.compiled[source].excludes(field(valueColumn)) {
			return nil
		}
		misfit := &EvaluationError{Reason: fmt.Sprintf("a record of topic %s does not fit the schema that was inferred from its first records: %s; define the schema with CREATE TABLE",
			topic, field(reasonColumn))}
		if !a.cutoff.skip(field(valueColumn), misfit) {
			return misfit
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refused++; a.refused == 1 {
		a.reason = string(field(reasonColumn))
	}
	return nil
}

// Columns of deadletter.Schema.
const (
	operatorColumn = 1
	reasonColumn   = 3
	topicColumn    = 5
	valueColumn    = 10
)

// Watermark implements operator.Operator.
func (*answer) Watermark(int, element.Watermark) error { return nil }

// Timers implements operator.Operator.
func (*answer) Timers(int64) error { return nil }

// Barrier implements operator.Operator.
func (*answer) Barrier(element.Barrier) (operator.Snapshot, error) { return operator.Snapshot{}, nil }

// EndOfInput implements operator.Operator.
func (*answer) EndOfInput(int) error { return nil }

// Close implements operator.Operator.
func (*answer) Close() error { return nil }
