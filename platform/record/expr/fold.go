package expr

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Fold evaluates a deterministic constant expression. It returns false if the expression is not
// constant, if it exceeds MaxSearchSteps, or if its value cannot be stored in a plan.
func Fold(n *Node) (*Node, bool) {
	if n.Op != OpCall || n.impureCall() || !constantArgs(n) || SearchSteps(n) > MaxSearchSteps {
		return n, false
	}
	value, err := once(n, 0, maxFoldedBytes)
	if err != nil || !isFinite(&value) {
		return n, false // it fails at run time, if a row reaches it
	}
	return Literal(n.Type, value), true
}

// isFinite reports whether a value contains neither NaN nor an infinity, which JSON cannot store.
func isFinite(c *Constant) bool {
	return !math.IsNaN(c.Real) && !math.IsInf(c.Real, 0) && !slices.ContainsFunc(c.Parts, func(p Constant) bool { return !isFinite(&p) })
}

var one = schema.MustParse("one:bool")

func constantArgs(n *Node) bool {
	for _, a := range n.Args {
		if a.Op != OpConstant {
			return false
		}
	}
	return true
}

// ParseInterval parses an interval literal with the given units into months and microseconds.
func ParseInterval(s string, first, last Unit) (inMonths, inMicros int64, ok bool) {
	if first == Year && last == Month {
		y, m, _ := strings.Cut(s, "-")
		years, err1 := strconv.ParseInt(y, 10, 32)
		rest, err2 := strconv.ParseInt(m, 10, 32)
		return years*12 + rest, 0, err1 == nil && err2 == nil && rest >= 0 && rest < 12
	}
	if first == last && months[first] > 0 {
		n, err := strconv.ParseInt(s, 10, 32)
		return n * months[first], 0, err == nil
	}
	if first == last && (first == Week || first == Millisecond) {
		n, err := strconv.ParseInt(s, 10, 32)
		return 0, n * micros[first], err == nil
	}
	order := []Unit{Day, Hour, Minute, Second}
	parts := strings.FieldsFunc(s, func(r rune) bool { return r == ' ' || r == ':' })
	at := 0
	for at < len(order) && order[at] != first {
		at++
	}
	for _, part := range parts {
		if at == len(order) {
			return 0, 0, false
		}
		unit := order[at]
		seconds, fraction, point := strings.Cut(part, ".")
		n, err := strconv.ParseInt(seconds, 10, 32)
		if err != nil || n < 0 || point && unit != Second {
			return 0, 0, false
		}
		inMicros += n * micros[unit]
		if point {
			n, err := strconv.ParseInt((fraction + "000000")[:6], 10, 32)
			if err != nil {
				return 0, 0, false
			}
			inMicros += n
		}
		if at++; unit == last {
			return 0, inMicros, part == parts[len(parts)-1]
		}
	}
	return 0, 0, false
}

// Answer evaluates a constant expression and returns its value as a string.
func Answer(n *Node) (string, error) {
	value, err := once(n, time.Now().UnixMicro(), MaxRowBytes)
	if err != nil {
		return "", err
	}
	if value.Null {
		return "NULL", nil
	}
	return string(appendItem(nil, n.Type, &value)), nil
}

// once runs an expression for a single row.
func once(n *Node, now int64, limit int) (Constant, error) {
	p := NewProgram(one)
	root, err := p.compile(n, false) // not Add: a folded constant keeps its bytes for the enclosing expression
	if err != nil {
		return Constant{}, err
	}
	p.roots = append(p.roots, root)
	b := batch.NewBuilder(one)
	b.Column(0).AppendBool(true)
	b.EndRow(0)
	row := b.Finish("", 0)
	defer row.Release()
	var v *Vector
	if err := p.Bounded(limit, nil, func() {
		p.Load(row, now)
		v = p.Value(0)
	}); err != nil {
		return Constant{}, err
	}
	if failed := p.Failed(); len(failed) > 0 {
		return Constant{}, errors.New(failed[0].Text)
	}
	return v.item(storageOf(n.Type), 0).Clone(), nil
}
