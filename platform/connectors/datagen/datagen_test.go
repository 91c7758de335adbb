package datagen

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

func sourceOf(t testing.TB, columns, options string) connector.Source {
	t.Helper()
	v, err := spec.Read(json.RawMessage(options))
	if err != nil {
		t.Fatal(err)
	}
	s, err := open(t.Context(), connector.Env{}, v, schema.MustParse(columns))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// rows returns all rows of a split as JSON.
func rows(t testing.TB, s connector.Source, split string, after connector.Position) (out []string) {
	t.Helper()
	r, err := s.Open(t.Context(), connector.Split{ID: split}, after)
	if err != nil {
		t.Fatal(err)
	}
	for {
		f, err := r.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		e := jsonformat.NewEncoder(f.Batch.Schema)
		for row := range f.Batch.Len() {
			out = append(out, string(e.Append(nil, f.Batch.Columns, row)))
		}
		f.Batch.Release()
	}
}

func TestSequencesCountAndEndTheSource(t *testing.T) {
	s := sourceOf(t, "a:int64,b:utf8,c:decimal(9,2),d:float64,s:struct<e:int8>", `{"rows-per-second":0,"fields":{"a":{"kind":"sequence","start":-1,"end":"2"},
		"b":{"kind":"sequence","start":8},"c":{"kind":"sequence"},"d":{"kind":"sequence"},"s":{"e":{"kind":"sequence","start":125}}}}`)
	got := strings.Join(rows(t, s, "0/1", nil), " ")
	want := `{"a":-1,"b":"8","c":0.00,"d":0,"s":{"e":125}} {"a":0,"b":"9","c":1.00,"d":1,"s":{"e":126}} {"a":1,"b":"10","c":2.00,"d":2,"s":{"e":127}}`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRandomValuesStayInTheirRange(t *testing.T) {
	columns := schema.MustParse("b:bool,i:int8,j:int64,f:float64,g:float32,d:decimal(20,3),u:utf8,v:binary,l:list<int16>,m:map<utf8,int32?>,n:int32?,at:timestamp,day:date32")
	v, err := spec.Read(json.RawMessage(`{"rows_per_second":0,"number_of_rows":20000,"start_time":"2026-01-02T03:04:05Z",
		"fields.i.min":-3,"fields.i.max":4,"fields.f.min":-2.5,"fields.f.max":-1,"fields.d.min":"-1.5","fields.d.max":1.5,"fields.u.length":9,"fields.u.var-len":true,"fields.v.length":3,
		"fields.l.length":2,"fields.l.element.min":0,"fields.l.element.max":1,"fields.m.value.null_rate":"0.5","fields.n.null-rate":0.25,"fields.at.max_past":"1m"}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := open(t.Context(), connector.Env{}, v, columns)
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(t.Context(), connector.Split{ID: "0/1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	count, seen := 0, map[string]int{}
	begin := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).UnixMicro()
	for {
		f, err := r.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		c := f.Batch.Columns
		for row := range f.Batch.Len() {
			seen[fmt.Sprint("b", c[0].Bool(row))]++
			seen[fmt.Sprint("i", c[1].IntAt(row))]++
			seen[fmt.Sprint("j", c[2].IntAt(row) < 0)]++
			if v := c[3].FloatAt(row); v < -2.5 || v > -1 {
				t.Fatal("f", v)
			}
			if v := c[4].FloatAt(row); v < 0 || v > 1 {
				t.Fatal("g", v)
			}
			if hi, lo := c[5].Decimal(row); int64(lo)>>63 != hi || int64(lo) < -1500 || int64(lo) > 1500 {
				t.Fatal("d", hi, lo)
			}
			seen[fmt.Sprint("u", len(c[6].BytesAt(row)))]++
			if n := len(c[7].BytesAt(row)); n != 3 {
				t.Fatal("v", n)
			}
			from, to := c[8].Span(row)
			seen[fmt.Sprint("l", to-from, c[8].Children[0].IntAt(from))]++
			if c[10].Null(row) {
				seen["n null"]++
			}
			if from, to := c[9].Span(row); to-from != 3 {
				t.Fatal("m", from, to)
			} else if c[9].Children[0].Children[1].Null(from) {
				seen["m null"]++
			}
			came := begin + int64(count)*100
			if past := came - c[11].IntAt(row); past < 0 || past > 60_000_000 || f.Batch.Time(row) != came {
				t.Fatal("at", past, f.Batch.Time(row), came)
			}
			if c[12].IntAt(row) != 20455 { // 2026-01-02
				t.Fatal("day", c[12].IntAt(row))
			}
			count++
		}
		f.Batch.Release()
	}
	// Each value has its share, within six standard deviations.
	for value, share := range map[string]float64{"btrue": 0.5, "i-3": 0.125, "i4": 0.125, "jtrue": 0.5, "u1": 1. / 9, "u9": 1. / 9, "l2 0": 0.5, "n null": 0.25, "m null": 0.5} {
		if got := float64(seen[value]) / 20000; got < share-0.025 || got > share+0.025 {
			t.Errorf("%s is %.3f of the rows, want %.3f", value, got, share)
		}
	}
	if count != 20000 || seen["i5"]+seen["i-4"]+seen["u10"]+seen["u0"] != 0 {
		t.Errorf("%d rows, %v", count, seen)
	}
}

func TestTheSeedAndTheRowNumberDetermineARow(t *testing.T) {
	const columns, options = "a:int64,b:utf8", `{"rows_per_second":0,"number_of_rows":5000,"seed":%d,"splits":%d,"start_time":"2026-01-02T03:04:05Z"}`
	one, two := sourceOf(t, columns, fmt.Sprintf(options, 7, 1)), sourceOf(t, columns, fmt.Sprintf(options, 7, 2))
	all, even, odd := rows(t, one, "0/1", nil), rows(t, two, "0/2", nil), rows(t, two, "1/2", nil)
	if len(all) != 5000 || len(even) != 2500 || len(odd) != 2500 {
		t.Fatal(len(all), len(even), len(odd))
	}
	for i := range even {
		if all[2*i] != even[i] || all[2*i+1] != odd[i] {
			t.Fatalf("row %d differs", 2*i)
		}
	}
	if other := rows(t, sourceOf(t, columns, fmt.Sprintf(options, 8, 1)), "0/1", nil); other[0] == all[0] {
		t.Error("another seed makes the same rows")
	}
}

func TestConformanceSuite(t *testing.T) {
	connectortest.LimitedSource(t, func(t *testing.T) connector.Source {
		return sourceOf(t, "a:int64,b:utf8?", `{"rows_per_second":0,"number_of_rows":10000,"splits":3,"fields.b.null_rate":0.5}`)
	})
}

// take returns one fetch, which reports the backlog, and its number of rows.
func take(t *testing.T, r connector.Reader) (int, connector.Fetch) {
	t.Helper()
	f, err := r.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	n := f.Batch.Len()
	f.Batch.Release()
	return n, f
}

func TestRowsAreDueOnScheduleWhetherOrNotTheyAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sourceOf(t, "a:int64", `{"rows_per_second":5000}`)
		r, err := s.Open(t.Context(), connector.Split{ID: "0/1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		begin, count := time.Now(), 0
		for time.Since(begin) < 10*time.Second {
			n, f := take(t, r)
			if count += n; f.Lag != 0 || !f.Drained {
				t.Fatalf("row %d: %d rows wait", count, f.Lag)
			}
		}
		if count < 50_000 || count > 50_050 {
			t.Errorf("%d rows in 10 s", count)
		}
		time.Sleep(10 * time.Second)
		resumed, err := s.Open(t.Context(), connector.Split{ID: "0/1"}, r.Position())
		if err != nil {
			t.Fatal(err)
		}
		paused := time.Now()
		n, f := take(t, resumed)
		for n == maxRows {
			if f.Drained || f.Lag == 0 {
				t.Error("nothing waits, they say")
			}
			count += n
			n, f = take(t, resumed)
		}
		if count += n; count < 99_950 || count > 100_050 || time.Since(paused) > 0 {
			t.Errorf("%d rows after a pause that took %s to make up for", count, time.Since(paused))
		}
	})
}

func TestAChangedRateContinuesFromTheTimeOfTheLastRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := sourceOf(t, "a:int64", `{"rows_per_second":1000}`).Open(t.Context(), connector.Split{ID: "0/1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for count := 0; count < 60_000; {
			n, _ := take(t, r)
			count += n
		}
		slow, err := sourceOf(t, "a:int64", `{"rows_per_second":1}`).Open(t.Context(), connector.Split{ID: "0/1"}, r.Position())
		if err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		for range 5 {
			if n, _ := take(t, slow); n != 1 {
				t.Errorf("%d rows at once", n)
			}
		}
		if took := time.Since(begin); took < 4*time.Second || took > 5*time.Second {
			t.Errorf("5 rows took %s", took)
		}
	})
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for _, c := range []struct{ columns, options, want string }{
		{"price:int64", `{"fields.prize.min":1}`, `unknown column "prize": did you mean "price"?`},
		{"a:int64", `{"fields.a.length":1}`, "does not apply to a column"},
		{"a:int64", `{"fields.a.min":"x"}`, "invalid value x: expected an integer"},
		{"a:int8", `{"fields.a.max":128}`, "from -128 to 127"},
		{"a:int8", `{"fields.a.min":5,"fields.a.max":4}`, "from 5 to 127"},
		{"a:float64", `{"fields.a.min":"NaN"}`, "invalid number"},
		{"a:decimal(4,1)", `{"fields.a.max":1.25}`, "expected a decimal(4,1)"},
		{"a:int64", `{"fields.a.null_rate":0.5}`, "remove NOT NULL"},
		{"a:int64?", `{"fields.a.null_rate":1.5}`, "from 0 to 1"},
		{"a:bool", `{"fields.a.kind":"sequence"}`, "cannot generate a sequence"},
		{"a:utf8", `{"fields.a.length":99999999}`, "exceeds the limit"},
		{"a:list<utf8>", `{"fields.a.length":4000000}`, "exceed the limit of 4 MiB per row"},
		{"a:int64", `{"splits":1000}`, "between 1 and 256"},
		{"a:int64", `{"start_time":"noon"}`, "2026-01-02T15:04:05Z"},
	} {
		v, err := spec.Read(json.RawMessage(c.options))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := about(v, schema.MustParse(c.columns)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: %v, want %q", c.columns, c.options, err, c.want)
		}
	}
	if _, err := about(connector.Values{}, nil); err == nil {
		t.Error("it makes rows without columns")
	}
}

func BenchmarkRows(b *testing.B) {
	r, err := sourceOf(b, "a:int64,b:float64,c:utf8", `{"rows_per_second":0,"fields.c.length":16}`).Open(b.Context(), connector.Split{ID: "0/1"}, nil)
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	n := 0
	for b.Loop() {
		f, err := r.Next(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		n += f.Batch.Len()
		f.Batch.Release()
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds()/1e6, "Mrows/s")
}
