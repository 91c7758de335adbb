package json

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

var (
	longName      = strings.Repeat("n", patternBytes-3)
	patternSchema = schema.MustParse("a:int64,s:utf8?,b:int8?,f:float64?,o:struct<a:int32?,s:utf8?>?," + longName + ":int64?," + longName + "n:utf8?")
)

func decodedText(t *testing.T, d *Decoder, record []byte) string {
	b := batch.NewBuilder(patternSchema)
	if err := d.Decode(b, &format.Record{Value: record}); err != nil {
		if b.Rows.Columns()[0].Length > 0 {
			t.Fatalf("%q was rejected, but has left values", record)
		}
		return "error: " + err.Error()
	}
	return string(NewEncoder(patternSchema).Append(nil, b.Rows.Columns(), 0))
}

// requireSameWithPatterns compares a decoder that has seen a record with a new one, which has no patterns yet.
func requireSameWithPatterns(t *testing.T, previous, record []byte) {
	trained, _ := NewDecoder(patternSchema, format.Options{})
	plain, _ := NewDecoder(patternSchema, format.Options{})
	decodedText(t, trained, previous)
	if got, want := decodedText(t, trained, record), decodedText(t, plain, record); got != want {
		t.Fatalf("%q after %q: got %s, want %s", record, previous, got, want)
	}
}

func TestPatternsAgreeWithTheGeneralDecoder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	number := func() uint64 { return r.Uint64() >> r.IntN(65) }
	text := func() string { return strings.Repeat("x},:", 20)[:r.IntN(50)] }
	for range 20_000 {
		layout := `{"a":%d,"s":%q,"x":%d,"b":%d,"y":%q,"f":1,"o":{"a":7,"s":""},"` + longName + `n":"z","` + []string{longName, longName, "a"}[r.IntN(3)] + `":%d}`
		if r.IntN(3) == 0 {
			layout = strings.NewReplacer(":", ": ", ",", ", ").Replace(layout)
		}
		record := fmt.Appendf(nil, layout, number(), text(), number(), r.IntN(140), text(), number())
		for range r.IntN(3) {
			const hazards = "\x00\n\x1f \"\\,}{-.e0/:9\x7f\x80\xff"
			record[r.IntN(len(record))] = hazards[r.IntN(len(hazards))]
		}
		if r.IntN(10) == 0 {
			record = record[:r.IntN(len(record))]
		}
		requireSameWithPatterns(t, fmt.Appendf(nil, layout, 1, text(), 1, 1, text(), 1), record)
	}
}

func FuzzPatternsAgreeWithTheGeneralDecoder(f *testing.F) {
	f.Add([]byte(`{"a":1,"s":"x","o":{"a":2}}`), []byte(`{"a":1234567890123456, "s": "","o":{"a":0}}`))
	f.Fuzz(requireSameWithPatterns)
}
