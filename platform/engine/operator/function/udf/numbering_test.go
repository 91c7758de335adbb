package udf

import (
	"bytes"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestStateIsKeptUnderItsOwnFieldIDs(t *testing.T) {
	alive(t)
	_, m, err := shared.Module(t.Context(), goModule)
	if err != nil {
		t.Fatal(err)
	}
	var shapes []jobgraph.State
	for _, s := range m.Function("script").State {
		shape := jobgraph.State{Name: s.Name, Value: s.Value}
		switch s.Name {
		case "sum":
			shape.Value = "5:value:int64"
		case "entries", "log":
			shape.Value = "1:old$:int64,7:value:int64"
		}
		shapes = append(shapes, shape)
	}
	// The key of one utf8 column is 02 followed by its bytes. The sum 20 is stored as 5<<3 followed by its zigzag encoding 40,
	// and the entry 3 as 7<<3 followed by 6.
	ann := []byte("\x02ann")
	segment := []state.Entry{
		{Hash: key.Hash(ann), State: "entries", Key: ann, Sub: []byte("\x02\x80\x00\x00\x00\x00\x00\x00\x01"), Value: []byte{1 << 3, 99, 7 << 3, 6}},
		{Hash: key.Hash(ann), State: "sum", Key: ann, Value: []byte{5 << 3, 40}},
	}
	r := open(t, plan{function: "script", shapes: shapes, segments: [][]state.Entry{segment}})
	r.send(0, operatortest.Row{Values: []any{"ann", "add 1; get 1; put 2 4; get 2; scan"}})
	if got := r.texts(0); !slices.Equal(got, []string{"sum 21", "get 1 3 true", "get 2 4 true", "scan 1=3,2=4"}) {
		t.Errorf("the function says %q", got)
	}
	stored := map[string][]byte{}
	for _, e := range r.barrier() {
		stored[e.State+string(e.Sub)] = e.Value
	}
	for name, want := range map[string][]byte{"sum": {5 << 3, 42}, "entries\x02\x80\x00\x00\x00\x00\x00\x00\x02": {7 << 3, 8}} {
		if !bytes.Equal(stored[name], want) {
			t.Errorf("%q is stored as %x, want %x", name, stored[name], want)
		}
	}
}
