package scalar

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

type nothing struct{}

func (nothing) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	return nil, &syntax.Error{Span: parts[0].Span, Message: "no column"}
}

// Every function shows an example with its answer; both are what people read.
func TestExamplesOfFunctionsGiveTheirAnswers(t *testing.T) {
	for _, f := range expr.Functions() {
		e, err := syntax.ParseExpr("CAST(" + f.Example + " AS STRING)")
		if err != nil {
			t.Errorf("%s: %s: %s", f.Name, f.Example, err.Message)
			continue
		}
		b := Binder{Scope: nothing{}, Zone: "UTC"}
		n, err := b.Bind(e)
		if err != nil {
			t.Errorf("%s: %s: %s", f.Name, f.Example, err.Message)
			continue
		}
		got, err2 := expr.Answer(n)
		if want := f.Answer; err2 != nil || got != want {
			t.Errorf("%s: %s gives %s (%v), and its page says %s", f.Name, f.Example, got, err2, want)
		}
		if f.Doc == "" || n.Type.Kind != sqltype.Varchar {
			t.Errorf("%s: no line of documentation, or no text", f.Name)
		}
	}
}

var rewrite = flag.Bool("rewrite", false, "write the page of functions anew")

const page = "../../../../docs/sql-functions.md"

// The page for people is made of the same table by which SQL binds functions.
func TestThePageOfFunctionsIsUpToDate(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Functions of SQL\n\nEach example gives the answer beside it.\n\nThis page is made of the table of functions by `go test ./platform/plan/sql/scalar -rewrite`.\n\n| function | | example | answer |\n|---|---|---|---|\n")
	cell := strings.NewReplacer("|", `\|`).Replace
	for _, f := range expr.Functions() {
		call := f.Name
		if !strings.HasPrefix(f.Example, f.Name+" ") && (f.Args != "" || strings.Contains(f.Example, f.Name+"(")) {
			call += "(" + f.Args + ")"
		}
		fmt.Fprintf(&b, "| `%s` | %s | `%s` | `%s` |\n", cell(call), cell(f.Doc), cell(f.Example), cell(f.Answer))
	}
	b.WriteString("\n## Aggregates\n\nWith `DISTINCT` each value counts once; `FILTER (WHERE …)` leaves rows out.\n\n| function | |\n|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(aggfunc.Functions)) {
		if f := aggfunc.Functions[name]; name != "SINGLE_VALUE" {
			fmt.Fprintf(&b, "| `%s` | %s |\n", name, cell(f.Doc))
		}
	}
	have, err := os.ReadFile(page)
	if err != nil && !*rewrite {
		t.Fatal(err)
	}
	if string(have) == b.String() {
		return
	}
	if !*rewrite {
		t.Fatalf("%s is not what the table says: go test ./platform/plan/sql/scalar -rewrite", page)
	}
	if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil { //nolint:gosec // a page for everybody
		t.Fatal(err)
	}
}

func TestFunctionsOfOtherDialectsHaveTheirNameHere(t *testing.T) {
	known := map[string]bool{}
	for _, f := range expr.Functions() {
		known[f.Name] = true
	}
	for name := range aggfunc.Functions {
		known[name] = true
	}
	for elsewhere, here := range otherDialects {
		name, _, _ := strings.Cut(here, "(")
		if known[elsewhere] || !known[name] {
			t.Errorf("%s is said to be called %s here", elsewhere, here)
		}
	}
}
