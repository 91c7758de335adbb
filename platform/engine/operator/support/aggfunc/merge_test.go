package aggfunc

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// Sessions keep the maps of all their groups in the state of one key. The model is a single group that receives all rows.
func TestMergedGroupsEqualOneGroupForEveryFunctionAndType(t *testing.T) {
	text := sqltype.String()
	types := []sqltype.Type{
		text, sqltype.Bytes(), sqltype.DecimalOf(10, 2), sqltype.TimeOf(sqltype.Timestamp, 6), sqltype.TimeOf(sqltype.TimestampLTZ, 6),
		sqltype.TimeOf(sqltype.Time, 3), {Kind: sqltype.Array, Elem: &text},
	}
	for _, k := range []sqltype.Kind{sqltype.Boolean, sqltype.TinyInt, sqltype.SmallInt, sqltype.Int, sqltype.BigInt, sqltype.Float, sqltype.Double, sqltype.Date} {
		types = append(types, sqltype.Of(k))
	}
	for _, fn := range slices.Sorted(maps.Keys(Functions)) {
		for _, arg := range types {
			result, err := TypeOf(fn, arg.Null(), false)
			if err != nil || fn == "SINGLE_VALUE" { // a scalar subquery has no sessions
				continue
			}
			for variant := range 4 {
				call := Call{Fn: fn, Column: "v", Distinct: variant&1 != 0, Separator: ",", Fractions: []float64{0.3}, Type: result, As: "r"}
				if call.Distinct && (fn == "LAST_VALUE" || arg.Kind.Nested()) {
					continue
				}
				t.Run(fmt.Sprintf("%s(%s) distinct=%t retractions=%t", fn, arg.Plain(), call.Distinct, variant&2 != 0), func(t *testing.T) {
					for _, rows := range []int{1, 2, 5, testseed.Size(copiedEntries*5/4, 3*copiedEntries)} {
						checkMerge(t, call, arg.Null(), variant&2 != 0, rows)
					}
				})
			}
		}
	}
}

func checkMerge(t *testing.T, call Call, arg sqltype.Type, changes bool, rows int) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	column, err := arg.Columns()
	check(err)
	in := schema.Must(schema.New(schema.Field{Name: "v", Type: column}))
	set, err := New([]Call{call}, in, changes)
	check(err)
	backend, err := arena.Open(state.Options{Descriptors: []state.Descriptor{{Name: "maps", Form: state.Entries}}})
	check(err)
	defer backend.Close()
	var keys key.Keys
	keys.Reset()
	keys.Append([]byte("k"))
	slot := backend.Resolve(state.Keys{Bytes: keys.Bytes, Offsets: keys.Offsets}, []uint64{key.Hash([]byte("k"))}, nil)[0]
	stored := &StateMaps{Backend: backend, Slots: []state.Slot{slot, slot, slot}, Prefix: [][]byte{{2}, {1}, {3}}}
	accs := [][]byte{make([]byte, set.Width()), make([]byte, set.Width()), make([]byte, set.Width())}
	whole, model := make([]byte, set.Width()), &MemoryMaps{}

	r, values := rand.New(rand.NewPCG(uint64(rows), 0)), frame.NewBuilder(in)
	for group := range uint32(len(accs)) {
		for range rows {
			values.Reset()
			appendRandom(values.Column(0), r.Int64N(int64(4*rows)))
			add := Rows{Columns: values.Columns(), Rows: []int32{0}}
			if changes {
				add.Signs = []int8{1}
			}
			add.Groups, add.Accs, add.GroupMaps = []uint32{group}, accs, stored
			check(set.Add(&add))
			add.Groups, add.Accs, add.GroupMaps = []uint32{0}, [][]byte{whole}, model
			check(set.Add(&add))
		}
	}
	for from := uint32(1); int(from) < len(accs); from++ {
		check(set.Merge(accs[0], accs[from], stored, 0, stored, from))
		stored.Clear(from)
	}
	results := schema.Must(schema.New(set.Results...))
	result := func(acc []byte, groupMaps GroupMaps) []byte {
		out := batch.NewBuilder(results)
		check(set.Write(acc, groupMaps, 0, out, 0))
		return packed.New(results).Append(nil, out.Rows.Columns(), 0)
	}
	if changes { // the merged counts must also be right, so retract the last value
		retract := Rows{Columns: values.Columns(), Rows: []int32{0}, Groups: []uint32{0}, Signs: []int8{-1}, Accs: accs, GroupMaps: stored}
		check(set.Add(&retract))
		retract.Accs, retract.GroupMaps = [][]byte{whole}, model
		check(set.Add(&retract))
	}
	if got, want := result(accs[0], stored), result(whole, model); !bytes.Equal(got, want) {
		t.Errorf("%d rows per group: got %.80q, want %.80q", rows, got, want)
	}
}

// appendRandom appends the value that a random number selects. Floats are whole, so their sums do not depend on the order.
func appendRandom(c *frame.ColumnBuilder, n int64) {
	switch kind := c.Type().Kind; {
	case n%7 == 3 && c.Type().Nullable:
		c.AppendNull()
	case kind == schema.List:
		c.AppendList()
		appendRandom(c.Child(0), n)
	case kind.VarLen():
		c.AppendString(fmt.Sprint(n, strings.Repeat("x", int(n%40))))
	case kind == schema.Bool:
		c.AppendBool(n%2 == 0)
	case kind == schema.Decimal:
		c.AppendDecimal(0, uint64(n))
	case kind == schema.Float32:
		c.AppendFloat32(float32(n))
	case kind == schema.Float64:
		c.AppendFloat64(float64(n))
	case kind == schema.Int8:
		c.AppendInt(n % 100)
	default:
		c.AppendInt(n)
	}
}
