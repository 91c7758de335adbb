package expr

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// A sort record is a binary string that contains a value and sorts by other values. MIN, MAX and COLLECT of sort records
// implement the ordered aggregates. The value breaks ties, so that results do not depend on the arrival order.
//
//	| each key | the value | the value's length 4, big-endian |      in the format of sqlvalue.AppendSortable
const (
	SortRecordName      = "SORT RECORD"
	SortRecordValueName = "SORT RECORD VALUE"
	SortedValuesName    = "SORTED VALUES"

	sortLengthBytes = 4
)

// The flags that follow each key in the arguments of SortRecordName.
const (
	sortDescending = 1 << iota
	sortNullsFirst
)

// SortKey is an item of an aggregate's ORDER BY.
type SortKey struct {
	Value                  *Node
	Descending, NullsFirst bool
}

// SortRecord returns the sort record of a value.
func SortRecord(value *Node, keys []SortKey) *Node {
	// The name of the type makes an edit of the type discard the stored records.
	args := []*Node{value, Text(value.Type.Plain())}
	for _, k := range keys {
		args = append(args, k.Value, Integer(int64(truth(k.Descending))*sortDescending|int64(truth(k.NullsFirst))*sortNullsFirst))
	}
	return &Node{Op: OpCall, Name: SortRecordName, Type: sqltype.Bytes().Null(), Args: args}
}

// SortRecordValue returns the value of type t in a sort record.
func SortRecordValue(record *Node, t sqltype.Type) *Node {
	return &Node{Op: OpCall, Name: SortRecordValueName, Type: t.Null(), Args: []*Node{record}}
}

// SortedValues returns the values of type t in a multiset of sort records as an array, or NULL if there are none.
func SortedValues(records *Node, t sqltype.Type) *Node {
	return &Node{Op: OpCall, Name: SortedValuesName, Type: sqltype.Type{Kind: sqltype.Array, Elem: &t, Nullable: true}, Args: []*Node{records}}
}

func sortRecords() []Function {
	return []Function{
		{Name: SortRecordName, least: 2, most: -1, bind: notByName, run: everyRow(encodeSortRecord)},
		{Name: SortRecordValueName, least: 1, most: 1, bind: notByName, run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
			v, err := decodeSortRecord(a[0].Texts[i], &u.node.Type)
			if err != nil {
				e.fail(i, "%v", err)
			}
			u.give(e, i, &v)
		})},
		{Name: SortedValuesName, least: 1, most: 1, bind: notByName, run: byRow(sortedValues)},
	}
}

func encodeSortRecord(e *Eval, u *unit, i int32, a []*Vector) {
	encode := func(k int, flags int64) {
		v := a[k].item(u.args[k].storage, i)
		e.bytes = sqlvalue.AppendSortable(e.bytes, &u.args[k].node.Type, &v, flags&sortDescending != 0, flags&sortNullsFirst != 0)
	}
	start := len(e.bytes)
	for k := 2; k+1 < len(a); k += 2 {
		encode(k, a[k+1].Ints[i])
	}
	keysEnd := len(e.bytes)
	encode(0, 0)
	e.bytes = binary.BigEndian.AppendUint32(e.bytes, uint32(len(e.bytes)-keysEnd))
	u.out.Texts[i] = e.keepText(start)
}

var errSortRecord = errors.New("the state of an ordered aggregate does not match the type of its argument")

func decodeSortRecord(record string, t *sqltype.Type) (Constant, error) {
	if end := len(record) - sortLengthBytes; end >= 0 {
		if start := end - int(binary.BigEndian.Uint32([]byte(record[end:]))); start >= 0 {
			if v, rest, ok := sqlvalue.ReadSortable(record[start:end], t); ok && rest == "" {
				return v, nil
			}
		}
	}
	return Constant{Null: true}, errSortRecord
}

func sortedValues(e *Eval, u *unit, i int32, a []*Vector) {
	var values []Constant
	for _, entry := range slices.SortedFunc(slices.Chunk(a[0].Items[i].Parts, 2), func(x, y []Constant) int { return strings.Compare(x[0].Text, y[0].Text) }) {
		v, err := decodeSortRecord(entry[0].Text, u.node.Type.Elem)
		if err != nil {
			e.fail(i, "%v", err)
			values = nil
			break
		}
		e.spend(int(entry[1].Int-1) * constantBytes) // duplicates took no space in the argument
		for range entry[1].Int {
			values = append(values, v)
		}
	}
	u.give(e, i, &Constant{Parts: values, Null: len(values) == 0})
}
