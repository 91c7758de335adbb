package syntax

import (
	"strings"
	"testing"
)

func TestBindReplacesOnlyPlaceholders(t *testing.T) {
	for _, c := range []struct{ script, literals, want string }{
		{"SELECT $2, $1, $2", "1|'a'", "SELECT  'a' ,  1 ,  'a' "},
		{"SELECT '$1', `$1`, EXPR$1 /* $1 */ -- $1\n, $1", "7", "SELECT '$1', `$1`, EXPR$1 /* $1 */ -- $1\n,  7 "},
		{"SELECT $1::string", "-1", "SELECT  (-1) ::string"},
		{"SELECT 1-$1", "-5", "SELECT 1- -5 "},
		{"SELECT $1, $2", "'$2'|0", "SELECT  '$2' ,  0 "},
		{"x in ($1), ARRAY[$1]", "1,2", "x in ( 1, 2 ), ARRAY[ 1, 2 ]"},
		{"COALESCE($1)", "1,2", "parameter 1 is an array, so it must be non-empty and can be used only in IN ($1) or ARRAY[$1]"},
		{"SELECT $2", "1", "no value was supplied for placeholder $2 (got 1 parameters)"},
		{"SELECT $0", "1", "no value was supplied for placeholder $0 (got 1 parameters)"},
		{"SELECT $1 /* $1", "'*/ + 2 --'", "SELECT  '*/ + 2 --'  /* $1"},
		{"SELECT '$1'", "1", "parameter 1 is not used: the script has no placeholder $1"},
	} {
		var parameters []Parameter
		for p := range strings.SplitSeq(c.literals, "|") {
			parameters = append(parameters, Parameter{Literals: strings.Split(p, ","), List: strings.Contains(p, ",")})
		}
		got, err := Bind(c.script, parameters)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q: got %q, want %q", c.script, got, c.want)
		}
	}
}

// Whatever surrounds a placeholder, a quoted parameter stays one string token.
func FuzzBind(f *testing.F) {
	f.Add("SELECT $1", "'; DROP TABLE t; --")
	f.Add("U&$1'x' /*+ $1 */", "*/ \\0041")
	for _, opening := range []string{"/*", "/*+", "'", "`", `"`, "$$", "x'", "U&'", "--"} {
		f.Add("SELECT $1, "+opening+" $1", "*/ ` \" $$ \n ' a b")
	}
	f.Fuzz(func(t *testing.T, script, value string) {
		bound, err := Bind(script, []Parameter{{Literals: []string{"'" + strings.ReplaceAll(value, "'", "''") + "'"}}})
		if err != nil {
			return
		}
		plain, _ := Bind(script, []Parameter{{Literals: []string{"''"}}})
		if got, want := len(lex(bound, Flink)), len(lex(plain, Flink)); got != want {
			t.Errorf("%q has %d tokens, want %d", bound, got, want)
		}
	})
}
