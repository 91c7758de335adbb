package inline

import (
	"fmt"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

var (
	// definition matches a line that starts a named function. Its groups are the indentation, export, async and the name.
	definition = lazyregexp.New(`(?m)^([ \t]*)(export[ \t]+)?(async[ \t]+)?(?:def|function)[ \t]+(\w+)[ \t]*\(`)
	// firstStatement matches the indentation of the first line that is not a Python comment.
	firstStatement = lazyregexp.New(`(?m)^([ \t]*)[^\s#]`)
	exit           = lazyregexp.New(`\b(return|raise|throw)\b`)
	word           = lazyregexp.New(`\w+`)
)

// completeBody returns the statements of a function. A body can also define a function with the SQL function's name, as
// in RisingWave, and then ends with a call to it. Bodies that could only return NULL are rejected.
func completeBody(f *syntax.CreateFunction) (string, *syntax.Error) {
	body, name := f.As.Text, f.Name.Text
	first := firstStatement.FindStringSubmatch(body)
	if first == nil || !exit.MatchString(body) {
		return "", refuse(f.Name, "return the result, as in $$ return x + 1 $$", "the body of function %s has no return statement", name)
	}
	unused, checked := "", false // only the first definition is checked, so that the time is linear
	for _, at := range definition.FindAllStringSubmatchIndex(body, -1) {
		group := func(i int) string { return body[max(at[2*i], 0):max(at[2*i+1], 0)] }
		switch indentation, defined := group(1), group(4); {
		case isPython(f) && indentation != first[1]:
		case defined == name:
			return body[:at[3]] + body[at[3]+len(group(2)):] + "\n" + indentation + callStatement(f, group(3) != ""), nil
		case !checked:
			if checked = true; !returnsAtTopLevel(body, first[1]) && mentions(body, defined) == 1 {
				unused = defined
			}
		}
	}
	if unused != "" {
		return "", refuse(f.Name, fmt.Sprintf("rename it to %s, or return its result", name), "the body of function %s defines %s, but never calls it", name, unused)
	}
	if !isPython(f) && mentions(body, "return") > 0 && isJavaScriptModule(body) {
		return "", refuse(f.Name, "return the result, as in $$ return x + 1 $$", "the body of function %s has no return statement outside of nested functions", name)
	}
	return body, nil
}

// isJavaScriptModule reports whether code is valid as a module, which cannot have a return statement of its own.
func isJavaScriptModule(code string) bool {
	return len(api.Transform(code+"\n;export {}", api.TransformOptions{}).Errors) == 0
}

func callStatement(f *syntax.CreateFunction, async bool) string {
	var arguments []string
	for _, a := range f.Takes {
		arguments = append(arguments, a.Name.Text)
	}
	statement := "return "
	if async {
		statement += "await "
	}
	return statement + f.Name.Text + "(" + strings.Join(arguments, ", ") + ")"
}

func returnsAtTopLevel(body, indentation string) bool {
	return strings.Contains("\n"+body, "\n"+indentation+"return")
}

func mentions(body, name string) (n int) {
	for _, w := range word.FindAllString(body, -1) {
		if w == name {
			n++
		}
	}
	return n
}
