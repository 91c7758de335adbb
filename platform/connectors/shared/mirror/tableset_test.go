package mirror

import (
	"slices"
	"testing"
)

func foundWith(origin string, numbers []int, renamed map[string]string, names ...string) *Found {
	f := &Found{Table: Table{Name: "t"}, Origin: origin, Numbers: numbers, Renamed: renamed}
	for _, name := range names {
		f.Columns = append(f.Columns, Column{Name: name, Type: "int32?"})
	}
	return f
}

func TestColumnsKeepTheirIDsThroughRenamesOnly(t *testing.T) {
	s, e := &tableSet{}, &entry{Table: &Table{Name: "t"}}
	for i, step := range []struct {
		found   *Found
		ids     []int
		resyncs bool
	}{
		{foundWith("1", []int{1, 2}, nil, "a", "b"), []int{1, 2}, true},
		{foundWith("1", []int{1, 2}, nil, "a", "b"), []int{1, 2}, false},
		{foundWith("1", []int{1, 2}, nil, "b", "a"), []int{1, 2}, true}, // swapped
		{foundWith("1", []int{1, 3}, nil, "b", "a"), []int{1, 3}, true}, // dropped and added
		{foundWith("2", []int{1, 2}, nil, "a", "b"), []int{3, 1}, true}, // another table
		{foundWith("", nil, map[string]string{"a": "c", "b": ""}, "c", "b"), []int{3, 4}, true},
	} {
		e.At = []byte("{}")
		s.define(e, step.found)
		if !slices.EqualFunc(e.Table.Columns, step.ids, func(c Column, id int) bool { return c.ID == id }) || step.resyncs != (e.At == nil) {
			t.Errorf("step %d: got %+v at %s, want the IDs %v", i, e.Table.Columns, e.At, step.ids)
		}
	}
}

func TestAStaleTableStopsOnlyTheTablesThatReferenceIt(t *testing.T) {
	s := &tableSet{}
	for _, names := range [][]string{{"parent"}, {"stale", "parent", "grandchild"}, {"grandchild", "child"}, {"child", "stale"}, {"sibling", "parent"}} {
		s.Tables = append(s.Tables, entry{Table: &Table{Name: names[0]}, Parents: names[1:]})
	}
	for stale, want := range map[string][]bool{"broken": {true, false, false, false, true}, "": {true, true, true, true, true}} {
		s.Tables[1].Stale = stale
		if s.stopChildren(); !slices.EqualFunc(s.Tables, want, func(e entry, active bool) bool { return e.active() == active }) {
			t.Errorf("with the cause %q, got %+v", stale, s.Tables)
		}
	}
}

func FuzzDecodePosition(f *testing.F) {
	f.Add([]byte(new(positionEncoder).encode([]byte("{}"), &tableSet{Tables: []entry{{Table: &Table{Name: "t"}}}}, nil)))
	f.Fuzz(func(t *testing.T, data []byte) {
		log, tables, err := decodePosition(data)
		if err != nil {
			return
		}
		if _, again, err := decodePosition(new(positionEncoder).encode(log, tables, nil)); err != nil || len(again.byName()) != len(tables.byName()) {
			t.Errorf("the position does not survive a round trip: %v", err)
		}
	})
}

func FuzzDecodeEvents(f *testing.F) {
	f.Add([]byte(`{"name":"t","columns":[{"id":1,"name":"a","type":"int32?"}]}`), []byte{0}, []byte{1, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, definition, kinds, data []byte) {
		e := NewEncoder()
		for i, value := range [][]byte{[]byte(Change), definition, kinds, data} {
			e.Column(i).AppendBytes(value)
		}
		e.EndRow(0)
		_ = new(Decoder).Each(e.Finish("", 0), func(event Event) error {
			if event.Rows.Len() != len(kinds) || len(event.Rows.Columns) != len(event.Table.Columns) {
				t.Error("the rows do not match their definition")
			}
			return nil
		})
	})
}
