package nexmark

import (
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestRandomDrawsMatchJava(t *testing.T) {
	r := random{42} // new SplittableRandom(42)
	if a, b, c := r.below(2), r.below(4), r.below(100); a != 0 || b != 1 || c != 81 {
		t.Error(a, b, c)
	}
	if d, i, l := r.double(), r.int32(), r.int64(); d != 0.34419071652363753 || i != -1540993733 || l != -2430762948046562554 {
		t.Error(d, i, l)
	}
}

func TestLetterAndBlankAgreeWithBelow(t *testing.T) {
	for seed := range uint64(100_000) {
		a, b := random{seed << 40}, random{seed << 40}
		if got, want := a.letter(), 'a'+byte(b.below(26)); got != want || a != b {
			t.Fatal(seed, got, want)
		}
		if got, want := a.blank(), b.below(13) == 0; got != want || a != b {
			t.Fatal(seed, got, want)
		}
	}
}

func TestPricesAreThoseOfExactPowers(t *testing.T) {
	seed := testseed.Next(t)
	r := random{seed}
	for range 1_000_000 {
		x := r.double() * 6
		if got, want := priceAt(x), int64(math.Floor(float64(math.Pow(10, x)*100)+0.5)); got != want {
			t.Fatalf("%v: %d, want %d", x, got, want)
		}
	}
	if priceAt(0) != 100 || priceAt(math.Nextafter(6, 0)) != 100_000_000 {
		t.Error("at the ends", priceAt(0), priceAt(math.Nextafter(6, 0)))
	}
}

func sourceOf(t testing.TB, options, columns string) connector.Source {
	t.Helper()
	v, err := spec.Read(json.RawMessage(options))
	if err != nil {
		t.Fatal(err)
	}
	traits, err := about(v, nil)
	if err != nil {
		t.Fatal(err)
	}
	if columns != "" {
		traits.Columns = schema.MustParse(columns)
	}
	s, err := open(t.Context(), connector.Env{}, v, traits.Columns)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// read visits all rows of a split of a bounded source.
func read(t testing.TB, s connector.Source, split int, visit func(*batch.Batch, int)) {
	t.Helper()
	splits, err := s.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(t.Context(), splits[split], nil)
	if err != nil {
		t.Fatal(err)
	}
	for {
		f, err := r.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if f.Batch == nil {
			continue
		}
		for i := range f.Batch.Len() {
			visit(f.Batch, i)
		}
		f.Batch.Release()
	}
}

// line formats an event like the reference values.
func line(kind int, columns []frame.Column, row int) string {
	out := "PAB"[kind : kind+1]
	for i := range columns {
		c := &columns[i]
		switch c.Type.Kind {
		case schema.Utf8:
			out += "|" + string(c.BytesAt(row))
		case schema.Timestamp:
			out += fmt.Sprintf("|%d", c.IntAt(row)/1000)
		default:
			out += fmt.Sprintf("|%d", c.IntAt(row))
		}
	}
	return out + "\n"
}

// The reference values were computed by a Java program that uses Java's SplittableRandom.
func TestEventsMatchTheReferenceValues(t *testing.T) {
	sum := md5.New()
	n := 0
	read(t, sourceOf(t, `{"events":100000}`, ""), 0, func(b *batch.Batch, row int) {
		kind := int(b.Columns[0].IntAt(row))
		for other := range kinds {
			if b.Columns[1+other].Null(row) != (other != kind) {
				t.Fatalf("event %d of kind %d: column %d", n, kind, other)
			}
		}
		text := line(kind, b.Columns[1+kind].Children, row)
		switch n {
		case 0:
			if want := "P|1000|John Bartels|nbed e@g s.com|7924 2715 1843 8834|San Francisco|WY|1436918400000|xsplghdioyzj"; !strings.HasPrefix(text, want) {
				t.Errorf("event 0 is %s", text)
			}
		case 4:
			want := "B|1000|1001|89258|channel-5594|https://www.nexmark.com/a_ex/cmm/frxk/item.htm?query=1&channel_id=1537736704|1436918400000|" +
				"swhqcmgnutlrnuwfuhekytgkvwcxflhpfjcltlwlmkdjoewvbngkpskjedbimopqqkc\n"
			if text != want {
				t.Errorf("event 4 is %s", text)
			}
		}
		if at := b.Columns[4].IntAt(row); at != b.Time(row) || at != (baseMillis+int64(n/10))*1000 {
			t.Fatalf("event %d is at %d", n, at)
		}
		_, _ = io.WriteString(sum, text)
		n++
	})
	if got := hex.EncodeToString(sum.Sum(nil)); n != 100_000 || got != "a0ad0f50c846e6276b4c5562859cbc01" {
		t.Errorf("%d events with the sum %s", n, got)
	}
}

// A column has the same values in any projection as in the full table.
func TestAColumnIsTheSameInEveryProjection(t *testing.T) {
	for kind, table := range tables {
		whole := map[string][]string{}
		options := fmt.Sprintf(`{"table":%q,"events":20000,"first_event":777}`, tableNames[kind])
		read(t, sourceOf(t, options, ""), 0, func(b *batch.Batch, row int) {
			for i, f := range table.Fields {
				whole[f.Name] = append(whole[f.Name], line(kind, b.Columns[i:i+1], row))
			}
		})
		if len(whole) != table.Len() {
			t.Fatalf("table %s gave nothing", tableNames[kind])
		}
		for mask := 1; mask < 1<<table.Len(); mask += 1 + rand.IntN(20) {
			var names []string
			for i, f := range table.Fields {
				if mask&(1<<i) != 0 {
					names = append(names, f.Name)
				}
			}
			rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			some := schema.Must(table.Project(names...))
			n := 0
			read(t, sourceOf(t, strings.Replace(options, "20000", "2000", 1), some.String()), 0, func(b *batch.Batch, row int) {
				for i, name := range names {
					if got := line(kind, b.Columns[i:i+1], row); got != whole[name][n] {
						t.Fatalf("%s of %v, row %d: %s, want %s", name, names, n, got, whole[name][n])
					}
				}
				n++
			})
			if n < 2000/cycle {
				t.Fatalf("%v: %d rows", names, n)
			}
		}
	}
}

func TestSplitsShareTheEvents(t *testing.T) {
	seen := map[string]int{}
	one, three := sourceOf(t, `{"table":"bid","events":5000}`, ""), sourceOf(t, `{"table":"bid","events":5000,"splits":3}`, "")
	read(t, one, 0, func(b *batch.Batch, row int) { seen[line(bid, b.Columns, row)]++ })
	if len(seen) != 5000/cycle*46 {
		t.Fatalf("%d bids", len(seen))
	}
	for split := range 3 {
		read(t, three, split, func(b *batch.Batch, row int) { seen[line(bid, b.Columns, row)]-- })
	}
	for l, n := range seen {
		if n != 0 {
			t.Errorf("%d of %s", n, l)
		}
	}
}

func TestSourceConformance(t *testing.T) {
	connectortest.LimitedSource(t, func(t *testing.T) connector.Source {
		return sourceOf(t, `{"table":"person","events":600000,"splits":2}`, "id:int64,name:utf8")
	})
}

func TestInvalidConfigurationsAreRejected(t *testing.T) {
	for _, c := range []struct{ options, columns, want string }{
		{`{"table":"bid"}`, "bider:int64", `unknown column "bider"`},
		{`{"table":"bid"}`, "price:utf8", "price must have type int64, not utf8"},
		{`{"table":"events"}`, "bid:int64", "bid must be a nullable struct"},
		{`{"table":"events"}`, "bid:struct<prize:int64>?", `unknown column "prize"`},
		{`{"rate":0}`, "event_type:int32", "at least 1"},
		{`{"splits":0}`, "event_type:int32", "between 1 and 256"},
	} {
		v, err := spec.Read(json.RawMessage(c.options))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := about(v, schema.MustParse(c.columns)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: %v, want %q", c.options, c.columns, err, c.want)
		}
		if _, err := open(t.Context(), connector.Env{}, v, schema.MustParse(c.columns)); !errors.Is(err, connector.ErrPermanent) {
			t.Errorf("%s %s: %v", c.options, c.columns, err)
		}
	}
}

func BenchmarkBids(b *testing.B) {
	for _, columns := range []string{"dateTime:timestamp", "auction:int64,bidder:int64", "auction:int64,bidder:int64,price:int64,dateTime:timestamp", ""} {
		b.Run(columns, func(b *testing.B) {
			s := sourceOf(b, `{"table":"bid"}`, columns)
			r, err := s.Open(b.Context(), connector.Split{ID: "0/1"}, nil)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			rows := 0
			for b.Loop() {
				f, err := r.Next(b.Context())
				if err != nil {
					b.Fatal(err)
				}
				rows += f.Batch.Len()
				f.Batch.Release()
			}
			b.ReportMetric(float64(rows)/b.Elapsed().Seconds()/1e6, "Mrows/s")
			b.ReportMetric(0, "ns/op")
		})
	}
}
