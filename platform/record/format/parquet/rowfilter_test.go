package parquet

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/valuerange"
)

func TestTheRowFilterKeepsMatchingAndInvalidRows(t *testing.T) {
	type row struct {
		ID    int64   `parquet:"id"`
		Day   int32   `parquet:"day,date,dict"`
		N     *int32  `parquet:"n"`
		Price int64   `parquet:"price,decimal(2:18)"`
		Name  string  `parquet:"name,dict"`
		Flag  *string `parquet:"flag,dict"`
	}
	columns, omitted := schema.MustParse("id:int64,day:date32,n:int32?,price:decimal(5,2),name:utf8,flag:utf8?,absent:int32?"), 0
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		ranges := []valuerange.Range{{Column: "id", Min: r.Int64N(10) - 5, Max: math.MaxInt64}, {Column: "day", Min: math.MinInt64, Max: r.Int64N(10)}, {Column: "n", Min: r.Int64N(3), Max: 6}}[:r.IntN(4)]
		flags := []string{"", "a", "a ", "é"}
		if len(ranges) == 0 || r.IntN(2) == 0 {
			ranges = append(ranges, valuerange.Range{Column: "flag", Min: math.MinInt64, Max: math.MaxInt64, Strings: flags[r.IntN(3):][:1+r.IntN(2)]})
		}
		var file bytes.Buffer
		var required []bool
		w := pq.NewGenericWriter[row](&file, pq.PageBufferSize(256))
		for range 300 {
			n := r.Int32N(10)
			v := row{r.Int64N(10) - 5, r.Int32N(10), &n, r.Int64N(200_400) - 100_200, strings.Repeat("ab", r.IntN(20)), &flags[r.IntN(4)]}
			if n == 9 {
				v.N, v.Flag = nil, nil
			}
			must(w.Write([]row{v}))
			values := map[string]int64{"id": v.ID, "day": int64(v.Day), "n": int64(n)}
			outside := slices.ContainsFunc(ranges, func(r valuerange.Range) bool {
				if r.Strings != nil {
					return v.Flag == nil || !slices.Contains(r.Strings, *v.Flag)
				}
				return values[r.Column] < r.Min || values[r.Column] > r.Max
			})
			required = append(required, !outside || max(v.Price, -v.Price) > 99_999)
		}
		f := table(t, must(&file, w.Close()).Bytes())
		filtered, plain := must(f.Rows(columns, format.Options{}, format.Place{})).(*rows), must(f.Rows(columns, format.Options{}, format.Place{})).(*rows)
		filtered.Restrict(ranges)
		plain.flat = false
		got, _ := readAll(t, filtered, columns, 1+r.IntN(80))
		all, _ := readAll(t, plain, columns, 100)
		omitted += len(all) - len(got)
		same(t, fmt.Sprint("seed ", seed), got, slices.DeleteFunc(all, func(line string) bool {
			var number int
			must(fmt.Sscanf(line, "%d", &number))
			return !required[number-1] && !slices.Contains(got, line)
		}))
	}
	if omitted < 5000 {
		t.Errorf("only %d rows were omitted", omitted)
	}
}
