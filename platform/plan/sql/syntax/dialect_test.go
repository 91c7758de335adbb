package syntax

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/budget"
)

func parseOne(t *testing.T, d Dialect, sql string, arguments ...Argument) (*Parsed, *Error) {
	t.Helper()
	sources, err := d.Split(sql)
	if err != nil || len(sources) != 1 {
		t.Fatalf("%.100s: got %d statements, %v", sql, len(sources), err)
	}
	return sources[0].Parse(arguments)
}

// treeOf returns a digest of the tree of a query.
func treeOf(t *testing.T, d Dialect, sql string) string {
	t.Helper()
	parsed, err := parseOne(t, d, sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	Visitor{Expr: func(e *Expr) bool {
		if invalid, ok := (*e).(*Invalid); ok {
			t.Errorf("%s: %v", sql, invalid.Err)
		}
		return true
	}}.Walk(parsed.Statement)
	return Text(&Subquery{Query: parsed.Statement.(*Show).Query})
}

func TestBothDialectsProduceTheSameTrees(t *testing.T) {
	const same = ""
	for postgres, flink := range map[string]string{
		`"a""b", 'it''s', E'a\'\x41\n', $é$x'y$é$ /* a /* nested */ comment */ -- end`:                                                                                 "`a\"b`, 'it''s', 'a''A\n', 'x''y'",
		`"city", total::text, value AS end, t.order FROM "public"."revenue"`:                                                                                           "city, total::STRING, `value` AS `end`, t.`order` FROM public.revenue",
		`a::numeric(10, 2), b::varchar, c::double precision, d::float, e::pg_catalog.int4[], f::"char"`:                                                                "a::DECIMAL(10, 2), b::STRING, c::DOUBLE, d::DOUBLE, e::ARRAY<INT>, f::VARCHAR(1)",
		`CAST(a AS character varying(5)), CAST(f(x, y) AS float8)`:                                                                                                     "CAST(a AS VARCHAR(5)), CAST(f(x, y) AS DOUBLE)",
		`a::timestamp with time zone, b::timestamp(3), timestamptz 'x'`:                                                                                                "a::TIMESTAMP_LTZ(6), b::TIMESTAMP(3), 'x'::TIMESTAMP_LTZ(6)",
		`now() - interval '5 minutes' > '1h30m'::interval, interval '5' day`:                                                                                           "now() - INTERVAL '5' MINUTE > INTERVAL '1' HOUR + INTERVAL '30' MINUTE, INTERVAL '5' DAY",
		`a || b * c, a = b LIKE c, a IS DISTINCT FROM b = c, a = b NOTNULL`:                                                                                            "a || (b * c), a = (b LIKE c), a IS DISTINCT FROM (b = c), (a = b) IS NOT NULL",
		`a !~~ b || c, a OPERATOR(pg_catalog.*) b + c`:                                                                                                                 "(a NOT LIKE b) || c, a * (b + c)",
		`pg_catalog.abs(a), substring(a FOR 2) /*+ a comment */`:                                                                                                       "abs(a), substring(a FROM 1 FOR 2)",
		`a = ANY(SELECT b FROM t), TRY_CAST(a AS INT) FROM TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' DAY)) JOIN u FOR SYSTEM_TIME AS OF ts ON TRUE QUALIFY c`: same,
		"* FROM `t` MATCH_RECOGNIZE (ORDER BY ts MEASURES A.k AS k PATTERN (A B+? | A{1,2}) DEFINE A AS TRUE, B AS B.n > A.n)":                                         same,
	} {
		if flink == same {
			flink = postgres
		}
		if treeOf(t, PostgreSQL, "SELECT "+postgres) != treeOf(t, Flink, "SELECT "+flink) {
			t.Errorf("%s\ndiffers from %s", postgres, flink)
		}
	}
}

func TestPostgresOperatorsHaveNames(t *testing.T) {
	a, b := &Column{Parts: []Name{{Text: "a"}}}, &Column{Parts: []Name{{Text: "b"}}}
	for sql, want := range map[string]Expr{
		"a OPERATOR(pg_catalog.~) b": Operator(Span{}, "~", a, b),
		"a !~* b":                    Operator(Span{}, "NOT", Operator(Span{}, "~*", a, b)),
		"a NOT ILIKE b":              Operator(Span{}, "NOT", Operator(Span{}, "ILIKE", a, b)),
		"a != ALL($2)":               Operator(Span{}, "ALL", words(Span{}, "<>"), a, &Placeholder{Number: 2}),
		`a COLLATE pg_catalog."C"`:   Operator(Span{}, "COLLATE", a, words(Span{}, "C")),
	} {
		if treeOf(t, PostgreSQL, "SELECT "+sql) != Text(&Subquery{Query: &Query{Body: &Select{Items: []Item{{Value: want}}}}}) {
			t.Errorf("%s has another tree", sql)
		}
		if errs := Parse(nil, "SELECT "+sql).Errors; len(errs) == 0 {
			t.Errorf("Flink's dialect accepts %s", sql)
		}
	}
}

func TestSplitRejectsMalformedInput(t *testing.T) {
	const before = "SELECT 1; SELECT "
	for _, bad := range []string{`'a`, `"a`, `/* a /* b */`, `)`, `$0`, `$65536`, `$$a`, `$a b`, `E'\xff'`, `E'a\'`, `0x10`} {
		if _, err := PostgreSQL.Split(before + bad); err == nil || err.From != len(before) {
			t.Errorf("%s: got %#v", bad, err)
		}
	}
}

func TestLimitsApplyToBothDialects(t *testing.T) {
	nested := func(open, end string, times int) string {
		return strings.Repeat(open, times) + "a" + strings.Repeat(end, times)
	}
	for want, sql := range map[string]string{
		"levels deep":           nested("f(", ")", MaxDepth),
		"consecutive operators": nested("a+", "", MaxChain),
		"repeat exceed":         nested("(", " BETWEEN 1 AND 2)", 30),
		"joins":                 "1 FROM " + nested("a,", "", MaxJoins+1),
		"bytes long":            "'" + strings.Repeat("a", MaxTextBytes) + "'",
	} {
		for _, d := range []Dialect{Flink, PostgreSQL} {
			if _, err := parseOne(t, d, "SELECT "+sql); err == nil || !strings.Contains(err.Message, want) {
				t.Errorf("dialect %d: got %v, want %q", d, err, want)
			}
		}
	}
	if _, err := parseOne(t, PostgreSQL, "SELECT $1, $1", Argument{Text: strings.Repeat("a", MaxTextBytes/2)}); err == nil {
		t.Error("repeated arguments do not count toward the limit")
	}
}

func TestAParsedStatementIsChargedToTheMeter(t *testing.T) {
	const items = 100
	parsed, err := parseOne(t, PostgreSQL, "SELECT "+strings.Repeat("1, ", items)+`1 FROM a, "b c"`)
	if err != nil {
		t.Fatal(err)
	}
	script := parsed.Script("SET 'a' = 'b';")
	if len(script.Errors) > 0 || len(script.Statements) != 2 || !slices.Equal(Reads(script.Statements[1]), []string{"a", "b c"}) {
		t.Fatalf("got %v, %v", script.Statements, script.Errors)
	}
	meter := budget.New(context.Background(), nil)
	if err := budget.Run(func() { script.Charge(meter) }); err != nil || script.Statements[1] != parsed.Statement || meter.Steps() < 2*items {
		t.Errorf("got %v after %d steps", err, meter.Steps())
	}
}

// In both dialects, any input results in a tree or an error, and all positions are within the statement.
func FuzzDialects(f *testing.F) {
	for _, s := range []string{
		`SELECT "a"::int[], E'\x41', $1 FROM t WHERE b ~ $$x$$ AND c = ANY($2) /* /* */ */`, `SELECT a[1:2] b, f(x ORDER BY y) FROM (t) u JOIN v ON a @> b GROUP BY rows FOR UPDATE`,
		"SELECT /*+ STATE_TTL('t' = '1 d') */ `a` FROM t; CREATE TABLE t (a INT)", `DECLARE c CURSOR FOR SELECT (`, `COPY t (a) TO STDOUT (DELIMITER ';')`, `SELECT OPERATOR(`,
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, in string) {
		for _, d := range []Dialect{Flink, PostgreSQL} {
			sources, _ := d.Split(in)
			for i := 0; i < len(sources) && i < 100; i++ {
				s := sources[i]
				inside := func(at Span) {
					if at.From < 0 || at.From > len(s.Text) || at.To > len(s.Text) || !strings.HasPrefix(in[s.Offset:], s.Text) {
						t.Fatalf("%q: the position %v of %q", in, at, s.Text)
					}
				}
				for _, arguments := range [][]Argument{nil, {{Text: "1"}, {Null: true, Type: Type{Name: "INT"}}}} {
					if parsed, err := s.Parse(arguments); err != nil {
						inside(err.Span)
					} else {
						Visitor{Expr: func(e *Expr) bool { inside((*e).At()); return true }}.Walk(parsed.Statement)
					}
				}
				s.Values()
				if _, query, _ := s.Cursor(); query != nil {
					sources = append(sources, query)
				}
				if c, err := s.Copy(); err == nil {
					sources = append(sources, c.Query)
				}
			}
		}
	})
}
