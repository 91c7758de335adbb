package expr

import (
	"fmt"
	"strings"
	"unsafe"

	"github.com/weirstream/weir/platform/base/memory"
)

const (
	// MaxRowBytes is the maximum total size of the strings and collections that a program computes for one row, or for
	// one batch if its operator cannot divide batches.
	MaxRowBytes = 128 << 20
	// MaxBatchBytes is the corresponding size at which Bounded asks for a smaller batch.
	MaxBatchBytes = 8 << 20
	// maxMatches is the maximum number of matches of a regular expression in one string.
	maxMatches = 1 << 20
	// maxFoldedBytes is the size of the largest constant that is computed at planning time.
	maxFoldedBytes = 64 << 10

	// unreservedBytes can be computed without a reservation.
	unreservedBytes = 1 << 20
	// reservedPerByte allows for buffers that grow by copying, and for the next operator's copy.
	reservedPerByte = 3
	constantBytes   = int(unsafe.Sizeof(Constant{}))
)

var errMatches = fmt.Errorf("the regular expression has more than %d matches in one string", maxMatches)

// SizeError reports that the values of a program exceed a limit. Outside of Bounded, it is the value of a panic, which
// fails the task.
type SizeError struct {
	Limit int
	// Memory is the rejected reservation, if that and not Limit was the cause.
	Memory error
}

func (e *SizeError) Error() string {
	if e.Memory != nil {
		return e.Memory.Error()
	}
	return fmt.Sprintf("the strings and collections computed by the expressions exceed the limit of %s", memory.FormatBytes(int64(e.Limit)))
}

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (e *SizeError) UserFault() bool { return true }

// allowance tracks the size of the values that were computed for the current batch.
type allowance struct {
	spent    int
	limit    int // 0 means MaxRowBytes
	account  *memory.Account
	reserved int // of spent
	stale    int // spent since the results of earlier batches were dropped
}

// spend records values that are, or are about to be, computed.
func (e *Eval) spend(bytes int) {
	if e.size.spent += bytes; e.size.spent > maxFoldedBytes {
		e.size.check()
	}
}

func (a *allowance) check() {
	limit := a.limit
	if limit == 0 {
		limit = MaxRowBytes
	}
	if a.spent > limit {
		panic(&SizeError{Limit: limit})
	}
	if a.spent <= a.reserved+unreservedBytes {
		return
	}
	more := int64(reservedPerByte * (a.spent - a.reserved))
	if limit == MaxBatchBytes { // a smaller batch will do, so this must not take memory that others require
		if !a.account.ReserveSpillable(more) {
			panic(&SizeError{Limit: limit})
		}
	} else if err := a.account.Reserve(more); err != nil {
		panic(&SizeError{Limit: limit, Memory: err})
	}
	a.reserved = a.spent
}

// Bounded calls evaluate, which loads a batch and computes values. If they exceed limit or the account, it abandons
// evaluate and returns a *SizeError. The reservation lasts until Release.
func (p *Program) Bounded(limit int, account *memory.Account, evaluate func()) (err error) {
	p.Release()
	p.eval.size.limit, p.eval.size.account = limit, account
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *SizeError:
			err = r
		default:
			panic(r)
		}
	}()
	evaluate()
	return nil
}

// Output counts the copy that Column makes of a vector.
func (p *Program) Output(v *Vector) {
	e, bytes := &p.eval, 0
	switch texts := v.Texts; {
	case len(texts) > 0 && v.Valid == nil:
		for _, i := range e.listed(e.all) {
			bytes += len(texts[i])
		}
	case len(texts) > 0 || len(v.Items) > 0:
		for _, i := range e.listed(e.all) {
			bytes += v.size(i)
		}
	default:
		return
	}
	e.spend(bytes)
}

// Spent returns the size of the values that were computed for the current batch.
func (p *Program) Spent() int { return p.eval.size.spent }

// Release invalidates the current values and frees the memory of large ones.
func (p *Program) Release() {
	e := &p.eval
	a := &e.size
	if a.reserved > 0 {
		a.account.Release(int64(reservedPerByte * a.reserved))
	}
	if a.stale += a.spent; a.stale > MaxBatchBytes {
		for _, u := range p.roots {
			u.dropResults()
		}
		a.stale, e.items = 0, nil
		if cap(e.bytes) > unreservedBytes {
			e.bytes = nil
		}
	}
	a.spent, a.reserved = 0, 0
}

// dropResults removes the references to values of earlier batches, which remain in rows that were not selected since.
func (u *unit) dropResults() {
	if u.node.Op == OpConstant {
		return
	}
	u.out.Texts, u.out.Items = nil, nil
	for _, a := range u.args {
		a.dropResults()
	}
}

// size returns the memory that a copy of a row's value takes, beyond a fixed width.
func (v *Vector) size(row int32) int {
	switch {
	case v.Null(row):
	case len(v.Texts) > 0:
		return len(v.Texts[row])
	case len(v.Items) > 0:
		return itemSize(&v.Items[row])
	}
	return 0
}

func itemSize(c *Constant) int {
	n := len(c.Text) + len(c.Parts)*constantBytes
	for i := range c.Parts {
		n += itemSize(&c.Parts[i])
	}
	return n
}

// estimator returns about how much memory a function takes for a row.
type estimator func(a []*Vector, i int32) int

// sizing specifies how the results of a function are counted.
type sizing struct {
	counted  bool
	estimate estimator // counted before the call; can be nil
}

// views are the functions whose result is part of an argument.
var views = map[string]bool{
	"SUBSTRING": true, "LEFT": true, "RIGHT": true, "TRIM": true, "LTRIM": true, "RTRIM": true, "BTRIM": true, "SPLIT_INDEX": true,
	"REGEXP_EXTRACT": true, "REGEXP_SUBSTR": true, "JSON_VALUE": true, "FIELD": true, "ITEM": true, "ELEMENT": true, "ELT": true,
}

// estimators are for the functions whose result can be many times as large as their largest argument.
var estimators = map[string]estimator{
	"REPEAT": func(a []*Vector, i int32) int {
		return len(a[0].Texts[i]) * int(max(0, min(a[1].Ints[i], int64(MaxTextBytes/max(1, len(a[0].Texts[i]))))))
	},
	"REPLACE": func(a []*Vector, i int32) int {
		s, growth := a[0].Texts[i], len(a[2].Texts[i])-len(a[1].Texts[i])
		if growth <= 0 || growth*len(s) < maxFoldedBytes {
			return 0
		}
		return growth * strings.Count(s, a[1].Texts[i])
	},
	"SPLIT": func(a []*Vector, i int32) int {
		if s := a[0].Texts[i]; len(s) > 1024 {
			return constantBytes * strings.Count(s, a[1].Texts[i])
		}
		return 0
	},
	"STR_TO_MAP": func(a []*Vector, i int32) int { return 16 * a[0].size(i) },
	"ARRAY_JOIN": func(a []*Vector, i int32) int { return len(a[0].Items[i].Parts) * argumentBytes(a[1:], i) },
	"CONCAT_WS":  func(a []*Vector, i int32) int { return len(a)*a[0].size(i) + argumentBytes(a, i) },
}

func argumentBytes(a []*Vector, i int32) (n int) {
	for _, v := range a {
		n += v.size(i)
	}
	return n
}

func (u *unit) sizing() sizing {
	if u.storage != inTexts && u.storage != inItems || views[u.node.Name] {
		return sizing{}
	}
	s := sizing{counted: true, estimate: estimators[u.node.Name]}
	if s.estimate == nil && len(u.args) > 4 && u.node.Name != rowDigestName { // one large value can be passed any number of times
		s.estimate = argumentBytes
	}
	return s
}

// call computes one row and counts its result.
func (s sizing) call(f rowKernel, e *Eval, u *unit, i int32, args []*Vector) {
	if !s.counted {
		f(e, u, i, args)
		return
	}
	before := e.size.spent
	if s.estimate != nil {
		e.spend(s.estimate(args, i))
	}
	f(e, u, i, args)
	e.spend(max(0, before+u.out.size(i)-e.size.spent))
}
