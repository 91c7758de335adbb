package projectfile

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const manifest = `
project: shop
files: [a.sql]
topics: {orders: {partitions: 2, max_age: 2d}}
variables: {n: -1.50, zip: 007, name: "it's", host: db-1.example, later: }
environments:
  production: {namespace: prod, topics: {orders: {max_bytes: 1KiB}}, variables: {later: true}}
`

func TestVariablesAreLiterals(t *testing.T) {
	m, err := ParseManifest([]byte(manifest))
	if err != nil {
		t.Fatal(err)
	}
	production, _ := m.Select("production")
	if want := (Topic{2, 2 * 24 * 3600 * 1000, 1024}); production.Topics["orders"] != want {
		t.Errorf("got %v, want %v", production.Topics, want)
	}
	base, _ := m.Select("")
	for text, want := range map[string]string{
		"SELECT 1-${var:n}, ${var:zip}, ${var:name}, '<${var:name}>' -- ${var:none}": "SELECT 1-(-1.50), '007', 'it''s', '<it''s>' -- ${var:none}",
		"SELECT ${var:later}":              "line 1, column 8: variable later is not defined",
		"SELECT * FROM `${var:host}`":      "cannot be used in a name",
		"a: ${var:n}\nb: ${var:name}":      "a: -1.50\nb: \"it's\"",
		"a: ['${var:n}', '${var:zip}']":    `a: ["-1.50", "007"]`,
		"é: http://${var:host}/x":          "é: http://db-1.example/x",
		"a: {b: ${var:n}, c: ${var:name}}": `a: {b: -1.50, c: "it's"}`,
		"a: ${var:n}\nb: [":                "did not find expected",
		"where: x = '${var:name}'":         "is part of a longer value",
	} {
		got, problem := base.Substitute(text, strings.HasPrefix(text, "SELECT"))
		if problem != nil && !strings.Contains(problem.Error(), want) || problem == nil && got != want {
			t.Errorf("%s: got %s (%v), want %s", text, got, problem, want)
		}
	}
}

func FuzzAValueCannotChangeTheStructureOfAFile(f *testing.F) {
	for _, seed := range []string{"'; DROP TABLE t; --", "\"\nb: 1", "\\", "${var:v}", "# a", "\x7f\u0085\u2028\ufeff\ufffe\x00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		value = strings.ToValidUTF8(value, "")
		e := Environment{Variables: map[string]Variable{"v": {syntax.Value{Text: value}, true}}}
		sql, problem := e.Substitute("SET 'a' = '${var:v}'; SET 'b' = ${var:v}", true)
		statements := syntax.Parse(nil, sql).Statements
		for _, s := range statements {
			if set, ok := s.(*syntax.Set); !ok || set.Option.Value != value {
				t.Fatalf("%q became %s", value, sql)
			}
		}
		if problem == nil && len(statements) != 2 {
			t.Fatalf("%q became %s", value, sql)
		}
		file, problem := e.Substitute("a: ${var:v}\nb: '${var:v}'\nc: {d: ${var:v}}", false)
		var got any
		err := yaml.Unmarshal([]byte(file), &got)
		if want := (map[string]any{"a": value, "b": value, "c": map[string]any{"d": value}}); problem != nil || err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q became %s (%v, %v)", value, file, problem, err)
		}
	})
}

func TestMistakesNameTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"project: a\nfile: [a.sql]":                        "line 2: unknown field file",
		"project: a\nfiles: a.sql":                         "line 2: unexpected value `a.sql` of type string",
		"project: a":                                       "files is required",
		"project: a\nfiles: []\ntopics: {t: {max_age: 5}}": "line 3: invalid duration",
		"project: a\nfiles: []\n---\nproject: b":           "more than one YAML document",
		"steps:\n- insert: {t: [{a: 1}]}":                  "expects nothing",
		"steps:\n- expect: {t: {a: 1}}":                    "line 2: expected a list",
		"steps:\n- expect: {t: [&r {a: *r}]}":              "line 2: a row is limited",
	} {
		_, err := ParseManifest([]byte(text))
		if strings.HasPrefix(text, "steps") {
			_, err = ParseTest([]byte(text))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(manifest))
	f.Add([]byte("steps:\n- {clock: 2026-01-05T10:00:00Z, insert: {t: &r [{a: [1.50, ~, {b: no}]}]}, expect: {t: *r}}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, _ = ParseManifest(text)
		parsed, err := ParseTest(text)
		if err != nil {
			return
		}
		for _, s := range parsed.Steps {
			for _, table := range append(s.Insert, s.Expect...) {
				for _, row := range table.Rows {
					if !json.Valid(row) {
						t.Fatalf("invalid row %s", row)
					}
				}
			}
		}
	})
}
