package expr

import (
	"testing"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// A stored list is either rejected, or has the same result as the OR that it means.
func FuzzInList(f *testing.F) {
	for _, list := range []string{"1:a1:71:b2:-1", "0:1:7", "1:a", "9:a", "-1:", "0", ":"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		n := &Node{Op: OpCall, Name: InList, Type: boolean, Args: []*Node{Text("a"), Integer(7), Literal(sqltype.Bytes(), Constant{Text: list})}}
		got, err := Answer(n)
		or, malformed := UnpackList(n)
		if err != nil && malformed == nil {
			t.Fatalf("the list can be unpacked, but not evaluated: %v", err)
		}
		if malformed != nil || got != "TRUE" || len(or.Args) > 1000 {
			return
		}
		if want, err := Answer(or); got != want || err != nil {
			t.Errorf("got %s, want %s, %v", got, want, err)
		}
	})
}
