// Package budget bounds the time and the memory that planning a SQL script takes.
//
// The binder, the rules and the lowering report their work to a Meter before they do it. They are deeply recursive and have no
// effects, so the meter stops them with a panic, which Run turns into an error.
package budget

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/memory"
)

// MaxSteps limits the work for one script. A step is one visit of an expression, a relation or a column.
const MaxSteps = 500_000_000

// unreservedBytes is how much a script can hold without a reservation, so that you can still plan an ordinary one when pipelines
// have exhausted the budget. It is also the unit of reservations, which take a lock of the whole process.
const unreservedBytes = 1 << 20

// LimitError reports a script that exceeds a fixed limit of the planner.
type LimitError struct{ Message, Hint string }

func (e *LimitError) Error() string { return e.Message + "; " + e.Hint }

// Meter counts the steps and the memory of planning. It is not safe for concurrent use. A nil Meter counts nothing.
type Meter struct {
	done    <-chan struct{}
	cause   func() error
	account *memory.Account

	steps          int64
	held, reserved int64
}

// New returns a meter that stops planning when ctx is done, and reserves memory from an account, which can be nil. The
// reservation ends when the account is closed.
func New(ctx context.Context, account *memory.Account) *Meter {
	return &Meter{done: ctx.Done(), cause: func() error { return context.Cause(ctx) }, account: account, reserved: unreservedBytes}
}

// stop is the value of the panic that ends planning.
type stop struct{ err error }

// Run calls plan. If planning is stopped, it returns the cause of the context, a *memory.LimitError or a *LimitError.
func Run(plan func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case stop:
			err = r.err
		default:
			panic(r)
		}
	}()
	plan()
	return nil
}

// Exceed stops planning with a *LimitError.
func Exceed(hint, format string, args ...any) {
	panic(stop{&LimitError{Message: fmt.Sprintf(format, args...), Hint: hint}})
}

// Step counts steps that are about to be taken.
func (m *Meter) Step(n int) {
	if m == nil {
		return
	}
	select {
	case <-m.done:
		panic(stop{m.cause()})
	default:
	}
	if m.steps += int64(n); m.steps > MaxSteps {
		Exceed("split the script, or store an intermediate result with CREATE MATERIALIZED VIEW", "planning the script exceeds the limit of %d steps", MaxSteps)
	}
}

// Steps returns the number of steps so far.
func (m *Meter) Steps() int64 { return m.steps }

// Hold reserves memory for count values of the given size that are about to be allocated, and counts a step for each.
func (m *Meter) Hold(count, size int) {
	if m == nil {
		return
	}
	m.Step(count)
	if m.held += int64(count) * int64(size); m.held <= m.reserved {
		return
	}
	more := max(m.held-m.reserved, unreservedBytes)
	if err := m.account.Reserve(more); err != nil {
		panic(stop{err})
	}
	m.reserved += more
}

// Scope returns a function that declares all memory that was held since the call to be garbage. The reservation is then reused.
func (m *Meter) Scope() (discard func()) {
	if m == nil {
		return func() {}
	}
	before := m.held
	return func() { m.held = before }
}
