package migrate

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/exactsum"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The operator aggregate stored the row count of a key, followed by a part for each aggregate:
//
//	count              | count 8 |
//	sum of integers    | values 8 | sum 8 |
//	avg of integers    | values 8 | sum 16 |
//	decimals           | values 8 | sum 16 |
//	floats             | values 8 | sum 8, or the exact sum if the input is a changelog |
//	min, max           | values 8 | extreme 16 | 1 if there is one 8 |
//	min, max of text   | values 8 |, with the extreme in the state "min(column).value"
//
// Over a changelog, the state "min(column).values" had every value:
//
//	| the value as a key, inverted for a maximum | -> | count 8 | the extreme, or the text |

const wideBytes = 16

// aggregateConverter converts the entries of that operator to those of GROUP BY.
type aggregateConverter struct {
	*groupagg.Config
	set       *aggfunc.Set
	arguments []schema.Type // by call
	maps      string        // the name of the state for variable-size data
	retained  []state.Entry // the accumulators of the current key hash, which await the extremes of text
}

func convertAggregate(o *jobgraph.Operator) (converter, error) {
	in, err := argumentsOf(o)
	if err != nil {
		return converter{}, err
	}
	a := &aggregateConverter{maps: o.State[len(o.State)-1].Name}
	if a.Config, err = physical.Load[groupagg.Config](o); err != nil {
		return converter{}, err
	}
	if a.set, err = aggfunc.New(a.Calls, in, a.Changes); err != nil {
		return converter{}, err
	}
	a.arguments = make([]schema.Type, len(a.Calls))
	for i, c := range a.Calls {
		if at := in.Index(c.Column); at >= 0 {
			a.arguments[i] = in.Fields[at].Type
		}
	}
	return converter{a.convert, a.release}, nil
}

func (a *aggregateConverter) convert(e *state.Entry) (bool, error) {
	if e.State == "accumulators" {
		err := a.accumulators(e)
		e.State, e.Key = strings.Clone(e.State), slices.Clone(e.Key)
		a.retained = append(a.retained, *e)
		return false, err
	}
	for i, c := range a.Calls {
		switch name := strings.ToLower(c.Fn) + "(" + c.Column + ")"; {
		case e.State == name+".values":
			return true, a.value(e, i)
		case e.State == name+".value" && a.Changes: // the map also has it
			return false, nil
		case e.State == name+".value":
			return a.text(e, i)
		}
	}
	return false, errEntry
}

func (a *aggregateConverter) release() []state.Entry {
	entries := a.retained
	a.retained = a.retained[:0]
	return entries
}

func (a *aggregateConverter) formerWidth(call int) int {
	switch fn, kind := a.Calls[call].Fn, a.arguments[call].Kind; {
	case fn == "COUNT", kind.VarLen():
		return wordBytes
	case fn == "MIN" || fn == "MAX":
		return 2*wordBytes + wideBytes
	case kind == schema.Decimal || fn == "AVG" && kind.Integer():
		return wordBytes + wideBytes
	case a.Changes && !kind.Integer():
		return wordBytes + exactsum.Bytes
	}
	return 2 * wordBytes
}

func (a *aggregateConverter) accumulators(e *state.Entry) error {
	acc := make([]byte, a.set.Width())
	rest := e.Value[copy(acc[:wordBytes], e.Value):]
	for i, c := range a.Calls {
		if len(rest) < a.formerWidth(i) {
			return errEntry
		}
		from, to := rest[:a.formerWidth(i)], a.set.Part(acc, i)
		rest = rest[len(from):]
		// A sum is copied. That of narrow integers loses its upper half, and the mean of decimals gains a carry of zero.
		if c.Fn != "MIN" && c.Fn != "MAX" {
			copy(to, from)
		} else if !a.Changes && !a.arguments[i].Kind.VarLen() && word(from) > 0 {
			putWord(to, 1)
			a.ordered(from[wordBytes:], i).Store((*[wideBytes]byte)(to[wordBytes:]))
		}
	}
	if len(rest) > 0 {
		return errEntry
	}
	e.Value = acc
	return nil
}

// ordered converts a fixed-width extreme to the form of sqlvalue.OrderedAt. Only a decimal used the lower half.
func (a *aggregateConverter) ordered(stored []byte, call int) int128.Int {
	v := int128.Load((*[wideBytes]byte)(stored))
	if a.arguments[call].Kind == schema.Decimal {
		return v
	}
	return int128.Of(v.Hi)
}

// text converts the extreme of a text over append-only input. The accumulator has its length plus 1 and its first bytes, and
// the group's map has all of it if it is longer.
func (a *aggregateConverter) text(e *state.Entry, call int) (bool, error) {
	at := slices.IndexFunc(a.retained, func(acc state.Entry) bool { return bytes.Equal(acc.Key, e.Key) })
	if at < 0 {
		return false, errEntry
	}
	part := a.set.Part(a.retained[at].Value, call)
	putWord(part, int64(len(e.Value))+1)
	e.State, e.Sub = a.maps, []byte{byte(call)}
	return copy(part[wordBytes:], e.Value) < len(e.Value), nil
}

// value converts a value of a minimum or a maximum over a changelog to an entry of the group's map.
func (a *aggregateConverter) value(e *state.Entry, call int) error {
	t := a.arguments[call]
	if len(e.Value) < wordBytes || !t.Kind.VarLen() && len(e.Value) != wordBytes+wideBytes {
		return errEntry
	}
	t.Nullable = true
	column := &schema.Schema{Fields: []schema.Field{{Name: "v", Type: t}}}
	value := frame.NewBuilder(column)
	if t.Kind.VarLen() {
		value.Column(0).AppendBytes(e.Value[wordBytes:])
	} else {
		sqlvalue.AppendOrdered(value.Column(0), a.ordered(e.Value[wordBytes:], call))
	}
	e.State, e.Sub = a.maps, append([]byte{byte(call)}, e.Sub...)
	e.Value = packed.New(column).Append(slices.Clone(e.Value[:wordBytes]), value.Columns(), 0)
	return nil
}
