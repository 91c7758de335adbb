package udf

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/packed"
)

// A calc whose functions await endpoints evaluates one row at a time. If a function is suspended, the evaluation is
// discarded, and repeated when the responses have arrived. AND and CASE therefore short-circuit as in any other calc.

// AwaitCalcKind is the kind, in job graphs, of a calc whose scalar functions await endpoints.
const AwaitCalcKind = "await_calc"

// AwaitCalcConfig is the configuration of such a calc.
type AwaitCalcConfig struct {
	calc.Config
	// Functions are stored as "options", because lineage ignores that field: a new module or key keeps the queue.
	Functions map[string]Config `json:"options" lineage:"tuning"`
}

// AwaitingFunctions returns the sorted names of the functions that have endpoints.
func (c *AwaitCalcConfig) AwaitingFunctions() (names []string) {
	for _, f := range c.Functions {
		if len(f.Endpoints) > 0 {
			names = append(names, f.Function)
		}
	}
	slices.Sort(names)
	return names
}

// PlanAwaitCalc converts the plan of a calc with UDFs into that of a calc whose functions await.
func PlanAwaitCalc(p native.Plan, c CalcConfig, in native.Input, key []string) native.Plan {
	output := sha256.Sum256([]byte(p.Output.String())) // the queue has completed rows
	p.Config, p.Key, p.State = AwaitCalcConfig(c), [][]string{key}, rowqueue.States(fmt.Sprintf("await %x", output[:8]), in.Schema)
	if in.Changelog {
		p.State = rowqueue.ChangelogStates(p.State)
	}
	return p
}

// The tags that start a row's result, unless it starts with rowqueue.TagFailed.
const (
	tagFiltered = iota
	tagRow      // followed by the packed output row
)

// NewAwaitCalc returns a calc whose functions await endpoints.
func NewAwaitCalc(d Deps) *rowqueue.Operator { return rowqueue.New(&awaitCalc{calc: NewCalc(d)}) }

// awaitCalc implements rowqueue.Worker, and receives the output of its calc.
type awaitCalc struct {
	calc    *Calc
	outer   operator.Context
	format  *packed.Format // of the output
	callees map[string]*awaitingValue
	calls   []string // the expression of each awaiting call
	current *evaluation
}

// evaluation is the progress of one row.
type evaluation struct {
	id       []byte
	clock    int64
	journals map[string]*replay.Journal // by call and arguments
	wait     *rowqueue.Wait             // set if a function is suspended
	result   []byte
}

func (a *awaitCalc) Open(ctx *operator.Context) (backlog int, err error) {
	var c AwaitCalcConfig
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return 0, fmt.Errorf("read configuration: %w", err)
	}
	a.outer, a.format, a.callees = *ctx, packed.New(ctx.Outputs[0]), map[string]*awaitingValue{}
	a.current = &evaluation{clock: ctx.Clock()}
	inner := *ctx
	inner.Config, inner.Output, inner.Restored = replay.EncodeJSON(CalcConfig(c)), a, nil
	inner.Clock = func() int64 { return a.current.clock }
	inner.Refuse = func(reason string, _ *batch.Batch, _ int) error {
		a.current.result = rowqueue.Failure(reason)
		return nil
	}
	a.calc.awaiting = a.callee
	if err := a.calc.Open(&inner); err != nil {
		return 0, err
	}
	for _, v := range a.callees {
		backlog += v.endpoints.Backlog()
	}
	return max(backlog, 1), nil
}

// callee numbers a call. Equal expressions have the same number, and thus share their requests, unless the function is
// declared NOT DETERMINISTIC.
func (a *awaitCalc) callee(call *expr.Node, v *value) (_ expr.Callee, err error) {
	number := slices.Index(a.calls, call.String())
	if number < 0 || v.config.SeparateCalls {
		number, a.calls = len(a.calls), append(a.calls, call.String())
	}
	w := a.callees[call.Name]
	if w == nil {
		w = &awaitingValue{value: v, calc: a, arguments: packed.New(v.takes)}
		a.callees[call.Name] = w
		s := v.setup
		s.ctx = &a.outer                      // whose meter receives the problems
		w.endpoints, err = s.openEndpoints(1) // one task has all rows, and therefore the whole limits
	}
	return &awaitingCall{w, number}, err
}

func (a *awaitCalc) Begin(id []byte) rowqueue.Step {
	e := &evaluation{id: id, clock: a.outer.Clock(), journals: map[string]*replay.Journal{}}
	return func(row *batch.Batch) ([]byte, *rowqueue.Wait, error) {
		a.current, e.wait, e.result = e, nil, []byte{tagFiltered}
		row.Retain()
		if err := a.calc.Process(0, row); err != nil || e.wait != nil {
			return nil, e.wait, err
		}
		return e.result, nil, nil
	}
}

func (a *awaitCalc) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	a.current.result = a.format.Append([]byte{tagRow}, b.Columns, b.Row(0))
	return nil
}

func (a *awaitCalc) Watermark(element.Watermark) error { return nil }

func (a *awaitCalc) Append(out *batch.Builder, _, result []byte) (bool, error) {
	if result[0] == tagFiltered {
		return false, nil
	}
	return true, a.format.Read(result[1:], out.Rows, 0)
}

func (a *awaitCalc) Close() error {
	for _, v := range a.callees {
		v.endpoints.Close()
	}
	return a.calc.Close()
}

// awaitingValue is a scalar function with endpoints.
type awaitingValue struct {
	*value
	calc      *awaitCalc
	arguments *packed.Format
	endpoints *async.Endpoints
}

// awaitingCall is one call of such a function in an expression.
type awaitingCall struct {
	*awaitingValue
	number int
}

// Call implements expr.Callee.
func (v *awaitingCall) Call(columns []frame.Column, n int, rows []int32, answers *expr.Answers) error {
	if rows == nil {
		for row := range int32(n) {
			rows = append(rows, row)
		}
	}
	e := v.calc.current
	for _, row := range rows {
		if e.wait == nil {
			if err := v.callOne(columns, n, row, answers); err != nil {
				return err
			}
		}
		if e.wait != nil {
			answers.Fail(row, "suspended")
		}
	}
	return nil
}

func (v *awaitingCall) callOne(columns []frame.Column, n int, row int32, answers *expr.Answers) error {
	e := v.calc.current
	key := string(v.arguments.Append(binary.AppendUvarint(nil, uint64(v.number)), columns, int(row)))
	j := e.journals[key]
	if j == nil {
		if len(e.journals) == replay.MaxSteps {
			answers.Fail(row, fmt.Sprintf("the row exceeds the limit of %d calls to functions that await endpoints", replay.MaxSteps))
			return nil
		}
		j = v.replayer.newJournal()
		j.ID, e.journals[key] = slices.Concat(e.id, []byte(key)), j
	}
	v.replayer.use(j, false)
	if err := v.value.Call(columns, n, []int32{row}, answers); err != nil || !v.replayer.handler.Suspended() {
		return err
	}
	pending := v.replayer.handler.Pending()
	keys := make([]string, len(pending))
	for i, issued := range pending {
		j.Steps = append(j.Steps, issued.Step)
		keys[i] = j.RequestKey(len(j.Steps)-1, &issued.Request.Request)
	}
	e.wait = &rowqueue.Wait{SideEffects: v.config.waitsForCheckpoint(pending)}
	e.wait.Call = func(ctx context.Context) error {
		var requests sync.WaitGroup
		errs := make([]error, len(pending))
		for i, issued := range pending {
			requests.Go(func() {
				response, err := v.endpoints.Client(issued.Request.Endpoint).Do(ctx, &issued.Request.Request, keys[i])
				issued.Step.Response, errs[i] = replay.EncodeResponse(response), err
			})
		}
		requests.Wait()
		return errors.Join(errs...)
	}
	return nil
}
