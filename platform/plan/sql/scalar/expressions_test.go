package scalar

import (
	"bufio"
	"flag"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var expressions = flag.String("expressions", "testdata/expressions.tsv", "expressions with their types and values")

// lossless matches the expressions whose fractional seconds or characters Flink cuts off, and a call that it declares NOT NULL
// although an empty array makes it NULL. The tests of package sqlfile cover them.
var lossless = regexp.MustCompile(`AS TIME\(3\)\)$|TIME '[0-9:]+\.|^ARRAY_\w+\(ARRAY\['a'\], 'bcd'\)|^ELEMENT\(ARRAY\[1, 2]`)

// Each line of the file has an expression, its type and its value as a string, from Flink 2.2. "refused" replaces the
// type of an invalid expression, and "fails" precedes the type of one that fails. Floating-point numbers are compared
// to 14 digits.
func TestExpressionsMatchFlink(t *testing.T) {
	f, err := os.Open(*expressions)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	passed := 0
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "#") {
			continue
		}
		parts := strings.Split(lines.Text(), "\t")
		want := parts[1]
		if len(parts) > 2 && want != "refused" && !strings.HasPrefix(want, "fails") {
			want += " " + parts[2]
		}
		if have := answerOf(parts[0]); have != want && !close(have, want) && !lossless.MatchString(parts[0]) {
			t.Errorf("%s\n\tgives %s\n\twant  %s", parts[0], have, strings.Join(parts[1:], " "))
			continue
		}
		passed++
	}
	t.Logf("%d passed", passed)
}

func answerOf(text string) string {
	e, refused := syntax.ParseExpr(text)
	if refused != nil {
		return "refused"
	}
	b := Binder{Scope: nothing{}, Zone: "UTC"}
	n, refused := b.Bind(e)
	if refused != nil || n.Type.Kind == sqltype.Null {
		return "refused"
	}
	asText, err := expr.Cast(n, sqltype.String(), "UTC")
	if err != nil {
		return n.Type.String() + " " + err.Error()
	}
	value, err := expr.Answer(asText)
	if err != nil {
		return "fails " + n.Type.String()
	}
	return n.Type.String() + " " + strings.NewReplacer("\\", `\\`, "\n", `\n`, "\t", `\t`).Replace(value)
}

// close reports whether two floating-point results differ only in their last digits.
func close(a, b string) bool {
	typeA, a, _ := strings.Cut(a, " ")
	typeB, b, _ := strings.Cut(b, " ")
	x, err1 := strconv.ParseFloat(strings.TrimPrefix(a, "NOT NULL "), 64)
	y, err2 := strconv.ParseFloat(strings.TrimPrefix(b, "NOT NULL "), 64)
	return err1 == nil && err2 == nil && typeA == typeB && (typeA == "DOUBLE" || typeA == "FLOAT") &&
		strings.HasPrefix(a, "NOT") == strings.HasPrefix(b, "NOT") && math.Abs(x-y) <= 1e-14*math.Abs(y)
}
