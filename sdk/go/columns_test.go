package weir_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

type (
	lines struct {
		ID    []int64
		Line  []string
		Scale []weir.Null[float32]
		At    []time.Time
		Raw   [][]byte
	}
	words struct {
		ID     []int64
		Words  [][]string
		Length []float64
		Scale  []weir.Null[float32]
		Day    []weir.Date
		At     []time.Time
		Price  []weir.Decimal `weir:"price,decimal(4,1)"`
		Raw    [][]byte
	}

	line struct {
		ID    int64
		Line  string
		Scale weir.Null[float32]
		At    time.Time
		Raw   []byte
	}
	word struct {
		ID     int64
		Words  []string
		Length float64
		Scale  weir.Null[float32]
		Day    weir.Date
		At     time.Time
		Price  weir.Decimal `weir:"price,decimal(4,1)"`
		Raw    []byte
	}
)

var reused [64]float64 // a handler can reuse a buffer, because it keeps no data there

func parse(ctx *weir.Context, in *lines, out *words) error {
	out.ID, out.Scale, out.At, out.Raw = in.ID, in.Scale, in.At, in.Raw
	out.Length = reused[:len(in.ID)]
	for i, line := range in.Line {
		switch line {
		case "error":
			return errors.New("no line")
		case "panic":
			panic("on purpose")
		case "short":
			out.Length = nil
			return nil
		case "dear":
			out.Price[i] = weir.NewDecimal(12345, 3)
		}
		out.Words[i], out.Length[i], out.Day[i] = strings.Fields(line), float64(len(line)), weir.DateOf(in.At[i])
	}
	return nil
}

func init() { weir.OnColumns(weir.Process("parse"), parse) }

func TestVectorizedHandlersMatchRowHandlersAndFailOnlyTheBadRow(t *testing.T) {
	h := weirtest.New(t, "parse")
	bad := map[int64]string{7: "error", 8: "panic", 20: "short", 90: "dear"}
	var want []string
	for i := range int64(100) {
		l := line{ID: i, Line: strings.Repeat("a b ", int(i%5)), At: time.UnixMicro(i * 7e10).UTC(), Raw: fmt.Append(nil, i)}
		if i%3 == 0 {
			l.Scale = weir.Some(float32(i) / 4)
		}
		if text, ok := bad[i]; ok {
			l.Line = text
		} else {
			w := word{ID: i, Words: slices.Repeat([]string{"a", "b"}, int(i%5)), Length: float64(4 * (i % 5)), Scale: l.Scale, Day: weir.DateOf(l.At), At: l.At, Price: weir.NewDecimal(0, 1), Raw: l.Raw}
			want = append(want, fmt.Sprint(w))
		}
		h.Send("in", l)
	}
	var got []string
	for _, w := range weirtest.Rows[word](h, "out") {
		got = append(got, fmt.Sprint(w))
	}
	if len(got) != len(want) {
		t.Fatalf("%d rows, want %d", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("got %s\nwant %s", got[i], want[i])
		}
	}
	reasons := []string{"no line", "panic: on purpose", "field Length has 0 values for 1 rows", `column "price": a decimal with scale 3 does not fit decimal(4,1)`}
	for i, f := range h.Failures() {
		if len(reasons) != len(h.Failures()) || !strings.HasPrefix(f.Text, reasons[i]) {
			t.Errorf("failure %d is %.100s", i, f.Text)
		}
	}
}

func TestInvalidColumnsAreRejectedByName(t *testing.T) {
	type flat struct{ ID int64 }
	type strange struct{ Name []chan int }
	type twice struct {
		A []int64
		B []int64 `weir:"a"`
	}
	for want, declare := range map[string]func(f *weir.Function){
		"field ID is not a slice: a column must have one value per row": func(f *weir.Function) { weir.OnColumns(f, func(*weir.Context, *flat, *words) error { return nil }) },
		"field Name of type chan int is not a valid column":             func(f *weir.Function) { weir.OnColumns(f, func(*weir.Context, *lines, *strange) error { return nil }) },
		"two fields are column":                                         func(f *weir.Function) { weir.OnColumns(f, func(*weir.Context, *twice, *words) error { return nil }) },
		"only keyed functions have state": func(f *weir.Function) {
			weir.OnColumns(f, func(*weir.Context, *lines, *words) error { return nil })
			weir.ValueOf[int64](f, "s")
		},
	} {
		if got := declared(t, func() { declare(weir.Process("f")) }); !strings.HasPrefix(got, `{"error":"`) || !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
}
