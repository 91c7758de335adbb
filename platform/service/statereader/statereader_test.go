package statereader

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func bytesOf(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The rows are written by hand from section 4: a tag of 8*id+wire, zigzag numbers, lengths before text.
func TestEntriesAreShownByTheShapesOfTheGraph(t *testing.T) {
	s := &shapes{key: schema.MustParse("user:utf8,id:int64"), states: map[string]*shape{}, timers: []string{"close"}}
	for _, st := range []jobgraph.State{
		{Name: "total", Kind: "value", Codec: "row", Value: "1:count:int64,2:name:utf8?"},
		{Name: "seen", Kind: "value", Codec: "row", Value: "1:value:int64"},
		{Name: "pages", Kind: "map", Form: "hosted", Codec: "row", Key: "int64", Value: "1:value:int64"},
		{Name: "log", Kind: "list", Form: "hosted", Codec: "json"},
		{Name: "blob", Kind: "value", Codec: "bytes"},
	} {
		var err error
		if s.states[st.Name], err = shapeOf(st); err != nil {
			t.Fatal(err)
		}
	}
	const seven = "028000000000000007"
	for _, c := range []struct {
		name, sub, value                  string // name of the state; hex
		entry, shown, bytes, unread, kind string
	}{
		{"total", "", "0806", "", `{"count":3,"name":null}`, "", "", "value"},
		{"seen", "", "0806", "", "3", "", "", "value"},
		{"pages", seven, "0804", "7", "2", "", "", "map"},
		{"log", "0000000000000005", hex.EncodeToString([]byte(`{"a":1}`)), "5", `{"a":1}`, "", "", "list"},
		{"log", "0000000000000005", "7b", "5", "", "7b", "invalid JSON", "list"},
		{"blob", "", "ff00", "", "", "ff00", "", "value"},
		{"seen", "", "ffff", "", "", "ffff", "value: ", "value"},
		{"gone", "", "01", "", "", "01", "not in the pipeline's job graph", ""},
	} {
		e := &state.Entry{State: c.name, Key: bytesOf(t, "02616e6e0001"+seven), Value: bytesOf(t, c.value), Expires: 1_000_000}
		if c.sub != "" {
			e.Sub = bytesOf(t, c.sub)
		}
		got := s.show(e)
		if got.Key != `["ann",7]` || got.Entry != c.entry || got.Value != c.shown || hex.EncodeToString(got.Bytes) != c.bytes || got.Kind != c.kind ||
			!strings.Contains(got.Undecoded, c.unread) || (c.unread == "") != (got.Undecoded == "") || got.Expires.GetSeconds() != 1 {
			t.Errorf("%s %s: %v", c.name, c.value, got)
		}
	}
	timer := s.show(&state.Entry{State: state.TimerState, Key: bytesOf(t, "02616e6e0001"+seven), Sub: bytesOf(t, "01"+"80000000000f4240"+"0000")})
	if timer.Kind != kindTimer || timer.Entry != "close" || timer.Clock != "event_time" || timer.Due.GetSeconds() != 1 {
		t.Errorf("timer: %v", timer)
	}
	unknown := s.show(&state.Entry{State: state.TimerState, Key: bytesOf(t, "02616e6e0001"+seven), Sub: bytesOf(t, "02"+"ffffffffffffffff"+"0003")})
	if unknown.Entry != "#3" || unknown.Clock != "processing_time" || unknown.Due != nil || unknown.Value != "9223372036854775807" {
		t.Errorf("a timer that no year has: %v", unknown)
	}
}

// What is broadcast belongs to no key: its entries take the place of one.
func TestEntriesOfBroadcastStateAreFoundByTheirOwnKeys(t *testing.T) {
	g := &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{{ID: "broadcast.judge", Kind: "udf", Inputs: []string{"kind:utf8"}, State: []jobgraph.State{
		{Name: "most", Kind: jobgraph.BroadcastState, Form: "hosted", Codec: "row", Key: "utf8", Value: "1:value:int64"},
		{Name: "names", Kind: jobgraph.BroadcastState, Form: "hosted", Codec: "row", Key: "int64", Value: "1:value:int64"},
	}}}}}}
	s, err := (&Service{}).shapesOf(t.Context(), g, &target{operator: "broadcast.judge"})
	if err != nil {
		t.Fatal(err)
	}
	wanted, _, err := s.find("ann")
	if err != nil || wanted == nil || len(wanted) != 0 {
		t.Fatalf("%x, %v", wanted, err)
	}
	ann := &state.Entry{State: "most", Key: []byte{}, Sub: bytesOf(t, "02616e6e"), Value: bytesOf(t, "0806")}
	seven := &state.Entry{State: "names", Key: []byte{}, Sub: bytesOf(t, "028000000000000007"), Value: bytesOf(t, "0806")}
	if !s.wants(ann) || s.wants(seven) {
		t.Errorf("asked for ann: %t, %t", s.wants(ann), s.wants(seven))
	}
	if got := s.show(ann); got.Key != `"ann"` || got.Entry != "" || got.Value != "3" || got.Undecoded != "" {
		t.Errorf("%v", got)
	}
	if got := s.show(seven); got.Key != "7" || got.Value != "3" {
		t.Errorf("%v", got)
	}
}

// Whatever stands in a file, showing it ends, and says what could not be read.
func FuzzAnyEntryCanBeShown(f *testing.F) {
	s := &shapes{key: schema.MustParse("user:utf8,id:int64"), states: map[string]*shape{}}
	for _, st := range []jobgraph.State{{Name: "m", Kind: "map", Codec: "row", Key: "utf8", Value: "1:value:list<int64>"}, {Name: "l", Kind: "list", Codec: "json"}} {
		s.states[st.Name], _ = shapeOf(st) // written above, and right
	}
	f.Add("m", []byte{2, 'a', 0, 1, 2, 0x80, 0, 0, 0, 0, 0, 0, 7}, []byte{2, 'a'}, []byte{0x0a, 1, 0})
	f.Add(state.TimerState, []byte{}, []byte{1}, []byte{})
	f.Add("l", []byte{1}, []byte{0}, []byte("{}"))
	f.Fuzz(func(t *testing.T, name string, key, sub, value []byte) {
		got := s.show(&state.Entry{State: name, Key: key, Sub: sub, Value: value})
		if name != state.TimerState && got.Value == "" && string(got.Bytes) != string(value) {
			t.Errorf("neither value nor bytes: %v", got)
		}
	})
}
