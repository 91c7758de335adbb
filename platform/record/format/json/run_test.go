package json

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

var runSchema = schema.MustParse("a:int64,s:utf8?,b:int8?,f:float64?,t:bool?,o:struct<a:int32?,s:utf8?>?,l:list<int64?>?,m:map<utf8,int64?>?," + longName + "n:utf8?")

// decodeInRuns returns the errors, the warnings and the rows of records, and how many rows came from runs.
func decodeInRuns(records [][]byte, lenient bool, size int) (lines []string, inRuns int) {
	d, _ := NewDecoder(runSchema, format.Options{Lenient: lenient, Warn: func(w string) {
		if !strings.HasPrefix(w, "column o.") { // a run can also find a nested one in a record that is then rejected
			lines = append(lines, w)
		}
	}})
	b := batch.NewBuilder(runSchema)
	for i := 0; i < len(records); i++ {
		if size > 0 {
			n := d.DecodeRun(b, records[i:min(i+size, len(records)-1)])
			i, inRuns = i+n, inRuns+n
		}
		if err := d.Decode(b, &format.Record{Value: records[i]}); err != nil {
			lines = append(lines, fmt.Sprint(i, err))
		}
	}
	e := NewEncoder(runSchema)
	for row := range b.Rows.Columns()[0].Length {
		lines = append(lines, string(e.Append(nil, b.Rows.Columns(), row)))
	}
	return lines, inRuns
}

func requireSameInRuns(t *testing.T, records [][]byte, lenient bool, size int) int {
	want, _ := decodeInRuns(records, lenient, 0)
	got, inRuns := decodeInRuns(records, lenient, size)
	if !slices.Equal(got, want) {
		t.Fatalf("%q:\ngot  %q\nwant %q", records, got, want)
	}
	return inRuns
}

func randomMemberValue(r *rand.Rand, name string) string {
	if r.IntN(80) == 0 {
		unusual := []string{"null", "-1", "00", "1e2", `"7"`, `"é\n"`, "{}", `{"a":1,"a":2}`, `{"s":"x","a":"y"}`, `[1,"x"]`, "9223372036854775808", ""}
		return unusual[r.IntN(len(unusual))]
	}
	switch name {
	case "a", "f", "x":
		return fmt.Sprint(r.Int64() >> r.IntN(64))
	case "b":
		return fmt.Sprint(r.IntN(130))
	case "t":
		return fmt.Sprint(r.IntN(2) == 0)
	case "o":
		return fmt.Sprintf(`{"a":%d,"s":%s}`, r.Int32(), randomMemberValue(r, "s"))
	case "l":
		return fmt.Sprintf("[%d,null]", r.Int32())
	case "m":
		return fmt.Sprintf(`{"0":1,"%d":2}`, r.IntN(50))
	}
	return `"` + strings.Repeat("x},:", 20)[:r.IntN(80)] + `"`
}

func TestRunsAgreeWithSingleRecords(t *testing.T) {
	const rounds, count = 600, 100
	r, inRuns := rand.New(rand.NewPCG(1, 2)), 0
	for range rounds {
		names := []string{"a", "s", "S", "b", "f", "t", "o", "l", "m", "x", "x", "y", "b", longName + "n"}
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		if names = names[:1+r.IntN(8)]; !slices.Contains(names, "a") && r.IntN(10) > 0 {
			names[0] = "a"
		}
		space, records := []string{"", "", " ", " \n"}[r.IntN(4)], make([][]byte, count)
		for i := range records {
			var members []string
			for _, name := range names {
				if r.IntN(200) > 0 {
					members = append(members, `"`+name+`":`+space+randomMemberValue(r, name))
				}
			}
			record := []byte("{" + strings.Join(members, ","+space) + "}" + space)
			const hazards = "\x00\n\x1f \"\\,}{-.e0/:9\x7f\x80\xff"
			switch hazard := hazards[r.IntN(len(hazards))]; r.IntN(60) {
			case 0, 1:
				record[r.IntN(len(record))] = hazard
			case 2:
				record = record[:r.IntN(len(record))]
			case 3:
				record = append(record, hazard)
			}
			records[i] = record
		}
		inRuns += requireSameInRuns(t, records, r.IntN(2) == 0, 1+r.IntN(format.MaxRunRecords))
	}
	if inRuns < rounds*count/2 {
		t.Errorf("only %d records were decoded in runs", inRuns)
	}
}

func FuzzRunsAgreeWithSingleRecords(f *testing.F) {
	f.Add([]byte(strings.Repeat(`{"a":1,"s":"x","o":{"a":2},"m":{"k":1},"l":[1]}|`, 4)), false)
	f.Fuzz(func(t *testing.T, text []byte, lenient bool) {
		requireSameInRuns(t, bytes.Split(text, []byte("|")), lenient, format.MaxRunRecords)
	})
}
