package faker

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// generate returns how often an expression produces each value at noon on 2 January 2026.
func generate(t *testing.T, expression string, n int) map[string]int {
	t.Helper()
	p, err := compile(expression)
	if err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	d := &draw{Rand: rand.New(rand.NewPCG(1, 2)), now: time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC).UnixMicro()}
	counts := map[string]int{}
	for range n {
		d.text = d.text[:0]
		p(d)
		counts[string(d.text)]++
	}
	return counts
}

func TestExpressions(t *testing.T) {
	for expression, pattern := range map[string]string{
		`-`: `-`,
		`#{number.numberBetween '7','10'} pieces`:      `[789] pieces`,
		`#{Number.randomDouble '2','10','20'}`:         `(1\d\.\d\d|20\.00)`,
		`#{Number.randomNumber '3','true'}`:            `[1-9]\d\d`,
		`#{regexify '(a\ b|\/c\.d){1}[x-z]{2,3}\d?'}`:  `(a b|/c\.d)[x-z]{2,3}\d?`,
		`#{bothify '??-##','true'}`:                    `[A-Z]{2}-\d\d`,
		`#{Options.option 'it's', '#{Bool.bool}'}`:     `(it's|true|false)`,
		`#{date.past '15','5','SECONDS'}`:              `2026-01-02 11:59:(4[5-9]|5[0-4])\.\d{3}`,
		`#{date.future '2','HOURS'}`:                   `2026-01-02 1[23]:.*`,
		`#{date.birthday '10','11'}`:                   `201[56]-.*`,
		`#{Internet.UUID}`:                             `[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}`,
		`#{Internet.publicIpV4Address}`:                `\d\d(\.\d{1,3}){3}`,
		`#{name.first_name} of #{harry_potter.houses}`: `\pL.* of (Gryffindor|Hufflepuff|Ravenclaw|Slytherin)`,
	} {
		valid := regexp.MustCompile("^" + pattern + "$")
		for value := range generate(t, expression, 300) {
			if !valid.MatchString(value) {
				t.Errorf("%s generates %q, want %s", expression, value, pattern)
			}
		}
	}
}

func TestAlternativesAreEquallyLikely(t *testing.T) {
	counts := generate(t, `#{regexify '(200|201|204|301|4|5)'}`, 6000)
	for _, value := range []string{"200", "201", "204", "301", "4", "5"} {
		if counts[value] < 850 || counts[value] > 1150 {
			t.Errorf("the counts are %v, want about 1000 of %s", counts, value)
		}
	}
}

func TestEveryDirectiveIsDocumentedAndHasValues(t *testing.T) {
	page, err := os.ReadFile("../../../docs/connectors/faker.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(wordLists())), slices.Collect(maps.Keys(templates))) {
		if counts := generate(t, "#{"+name+"}", 50); len(counts) < 2 || counts[""] > 0 {
			t.Errorf("%s generates %v", name, counts)
		}
		provider, method, _ := strings.Cut(name, ".")
		if !regexp.MustCompile("(?i)`" + provider + "` \\|.*`" + method + "`").Match(page) {
			t.Errorf("%s is missing from the page", name)
		}
	}
}

func values(t *testing.T, options map[string]string) connector.Values {
	t.Helper()
	raw, err := json.Marshal(spec.Options(options))
	if err != nil {
		t.Fatal(err)
	}
	v, err := spec.Read(raw)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func rowsOf(b *batch.Batch) (rows []string) {
	defer b.Release()
	e := jsonformat.NewEncoder(b.Schema)
	for i := range b.Len() {
		rows = append(rows, string(e.Append(nil, b.Columns, b.Row(i))))
	}
	return rows
}

func TestInvalidExpressionsAreRejectedWhenPlanned(t *testing.T) {
	for expression, want := range map[string]string{
		"#{Name.firstName}":                   "not a valid value for the column's type",
		"#{number.numberBetween '1','99999'}": "not a valid value for the column's type",
		"#{Name.frstName}":                    "did you mean #{name.firstname}",
		"#{number.numberBetween '1'}":         "'min','max'",
		"#{date.past '1','WEEKS'}":            "with the unit",
		"#{regexify '(a+){1000}b+'}":          "the limit of 10000 characters",
		"#{Bool.bool":                         "missing its closing brace",
	} {
		_, err := about(values(t, map[string]string{"fields.n.expression": expression}), schema.MustParse("n:int8"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", expression, err, want)
		}
	}
}

// A reader that resumes from a position, in a process that starts later, returns the rows that an uninterrupted one does.
func TestReplayReturnsTheSameRows(t *testing.T) {
	columns := schema.MustParse("name:utf8?,price:decimal(5,1),at:timestamp,tags:list<utf8>,m:map<utf8,bool>,r:struct<n:int32>")
	v := values(t, map[string]string{
		"rows-per-second": "0", "fields.name.expression": "#{Name.fullName}", "fields.name.null-rate": "0.5",
		"fields.price.expression": "#{Number.randomDouble '3','1','100'}", "fields.at.expression": "#{date.past '1','DAYS'}",
		"fields.tags.expression": "#{Color.name}", "fields.tags.length": "2", "fields.m.key.expression": "k", "fields.m.value.expression": "true",
		"fields.r.n.expression": "7", "fields.computed.expression": "ignored",
	})
	read := func(after connector.Position, fetches int) (rows []string, first connector.Position) {
		src, err := open(t.Context(), connector.Env{}, v, columns)
		if err != nil {
			t.Fatal(err)
		}
		r, err := src.Open(t.Context(), connector.Split{ID: "0/1"}, after)
		if err != nil {
			t.Fatal(err)
		}
		for i := range fetches {
			f, err := r.Next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if rows = rowsOf(f.Batch); i == 0 {
				first = f.After
			}
		}
		return rows, first
	}
	want, position := read(nil, 2)
	if got, _ := read(position, 1); !slices.Equal(got, want) {
		t.Errorf("the replay starts with %s, want %s", got[0], want[0])
	}
	shape := regexp.MustCompile(`^{"name":(null|".+"),"price":\d+\.\d,"at":".+","tags":\["\w+","\w+"\],"m":{"k":true},"r":{"n":7}}$`)
	if !shape.MatchString(want[0]) || want[0] == want[1] {
		t.Errorf("the rows are %v", want[:2])
	}
}

func TestLookupReturnsOneStableRowPerKey(t *testing.T) {
	v := values(t, map[string]string{"fields.id.expression": "0", "fields.token.expression": "#{Internet.uuid}"})
	l, err := openLookup(t.Context(), connector.Env{}, v, []string{"id"}, schema.MustParse("token:utf8,id:int64"))
	if err != nil {
		t.Fatal(err)
	}
	keys := batch.NewBuilder(schema.MustParse("id:int64"))
	for _, id := range []int64{5, 6, 5} {
		keys.Column(0).AppendInt64(id)
		keys.EndRow(batch.NoTime)
	}
	b := keys.Finish("", 0)
	defer b.Release()
	found, of, err := l.Find(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	if rows := rowsOf(found); !slices.Equal(of, []int32{0, 1, 2}) || rows[0] != rows[2] || rows[0][:30] == rows[1][:30] || !strings.HasSuffix(rows[1], `"id":6}`) {
		t.Errorf("the rows are %v, for the keys %v", rows, of)
	}
}

func FuzzCompile(f *testing.F) {
	f.Add(`#{regexify '(a|b)+[^x]{2}'} #{Options.option '#{Name.name}','c'} #{date.past '3','1','DAYS'}`)
	f.Fuzz(func(t *testing.T, expression string) {
		if _, err := compile(expression); err == nil && !maps.Equal(generate(t, expression, 2), generate(t, expression, 2)) {
			t.Errorf("%q is not deterministic", expression)
		}
	})
}
