package fetchsize

import (
	"slices"
	"testing"
)

func TestALimitDividesFetchesWithoutMovingTheirEnds(t *testing.T) {
	type part struct {
		rows    int
		partial bool
	}
	var got []part
	l, frames := &Limit{}, []int{4, Full + 10}
	for _, rows := range []int{4, 1000, 3000, 0, 6, 6} {
		l.Begin(rows)
		n := l.Take(frames[0])
		if frames[0] -= n; frames[0] == 0 {
			frames = frames[1:]
		}
		got = append(got, part{n, l.Partial()})
	}
	if want := []part{{4, false}, {1000, true}, {3000, true}, {96, false}, {6, true}, {4, false}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAContextWithoutALimitAllowsAnySize(t *testing.T) {
	if l := From(t.Context()); l.Reached(2*Full) || l.Take(2*Full) != 2*Full {
		t.Error("the fetch was limited")
	}
}
