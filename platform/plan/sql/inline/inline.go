// Package inline translates a SQL function with a Python or JavaScript body into a script module.
package inline

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// MaxBodyBytes limits the body of a function.
const MaxBodyBytes = 64 << 10

// ModulePrefix starts the name of an inline function's module.
const ModulePrefix = "inline-"

// Script is the module of an inline function.
type Script struct {
	Module    string // derived from the source, so a stored pipeline always finds the same code
	Function  string
	File      string // its extension identifies the language
	Source    string
	Takes     *schema.Schema
	Gives     schema.Type
	Endpoints []string
}

// identifier matches the names that are valid in both languages, and short enough for the name of a module.
var identifier = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]{0,39}$`)

// Is reports whether a function has an inline body.
func Is(f *syntax.CreateFunction) bool {
	return isPython(f) || strings.EqualFold(f.Language.Text, "JAVASCRIPT")
}

func isPython(f *syntax.CreateFunction) bool { return strings.EqualFold(f.Language.Text, "PYTHON") }

// Translate returns the script of an inline function.
func Translate(f *syntax.CreateFunction) (Script, *syntax.Error) {
	if err := check(f); err != nil {
		return Script{}, err
	}
	s := Script{Function: f.Name.Text, Endpoints: f.Endpoints()}
	var fields []schema.Field
	for _, a := range f.Takes {
		if slices.ContainsFunc(fields, func(other schema.Field) bool { return other.Name == a.Name.Text }) {
			return Script{}, refuse(a.Name, "", "duplicate argument %s", a.Name.Text)
		}
		t, err := columnOf(a.Type)
		if err != nil {
			return Script{}, err
		}
		if !isPython(f) && containsDecimal(&t) {
			return Script{}, refuse(a.Type, "declare the argument as DOUBLE, or as STRING and cast the value to keep all digits", "a JavaScript function cannot take a DECIMAL argument, because JavaScript has no decimal type")
		}
		t.Nullable = false // the result is then NULL, without a call
		fields = append(fields, schema.Field{Name: a.Name.Text, Type: t})
	}
	var invalid error
	if s.Takes, invalid = schema.New(fields...); invalid != nil {
		return Script{}, refuse(f.Name, "", "function %s: %v", f.Name.Text, invalid)
	}
	var err *syntax.Error
	if s.Gives, err = columnOf(*f.Gives); err != nil {
		return Script{}, err
	}
	body, err := completeBody(f)
	if err != nil {
		return Script{}, err
	}
	if isPython(f) {
		s.File, s.Source = "inline_function.py", s.python(body)
	} else {
		s.File, s.Source = "function "+s.Function+".js", s.javaScript(body)
	}
	digest := sha256.Sum256([]byte(s.Source))
	s.Module = fmt.Sprintf("%s%s-%x", ModulePrefix, s.Function, digest[:7])
	return s, nil
}

func check(f *syntax.CreateFunction) *syntax.Error {
	switch {
	case f.Aggregate || len(f.Columns) > 0:
		return refuse(f.Language, "move the function to a separate script file, and use LANGUAGE WASM AS 'script.py#function'", "only a scalar function can have an inline body")
	case f.Gives == nil || len(f.Takes) == 0:
		return refuse(f.Name, "declare the signature as (argument TYPE, …) RETURNS TYPE", "an inline function requires at least one argument and a return type")
	case strings.TrimSpace(f.As.Text) == "":
		return refuse(f.Name, "add a function body with AS $$ … $$", "function %s has no body", f.Name.Text)
	case len(f.As.Text) > MaxBodyBytes:
		return refuse(f.Name, "move the function to a separate script file", "the body of function %s is %d bytes long, but the limit is %d", f.Name.Text, len(f.As.Text), MaxBodyBytes)
	}
	names := []syntax.Name{f.Name}
	for _, a := range f.Takes {
		names = append(names, a.Name)
	}
	for _, name := range f.Endpoints() {
		if slices.ContainsFunc(names[1:], func(a syntax.Name) bool { return a.Text == name }) {
			return refuse(f.Name, "rename the argument or the endpoint", "an argument and an endpoint are both named %s", name)
		}
		names = append(names, syntax.Name{Span: f.Name.Span, Text: name})
	}
	for _, name := range names {
		if !identifier.MatchString(name.Text) || name.Text == "return" {
			return refuse(name, "use up to 40 ASCII letters, digits and underscores; the name must not be a keyword", "invalid name %q in an inline function", name.Text)
		}
	}
	return nil
}

func refuse(at syntax.Node, hint, format string, args ...any) *syntax.Error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

func columnOf(declared syntax.Type) (schema.Type, *syntax.Error) {
	t, problem := scalar.Type(declared)
	if problem != nil {
		return schema.Type{}, problem
	}
	column, err := t.Columns()
	if err != nil || !supported(&t) {
		return column, refuse(declared, "use a numeric type, BOOLEAN, STRING, BYTES, DATE, TIMESTAMP_LTZ, or an ARRAY or MAP of these types", "inline functions do not support the type %s", t.Plain())
	}
	return column, nil
}

func containsDecimal(t *schema.Type) bool {
	return t.Kind == schema.Decimal || t.Elem != nil && containsDecimal(t.Elem)
}

func supported(t *sqltype.Type) bool {
	switch t.Kind {
	case sqltype.Array:
		return supported(t.Elem)
	case sqltype.Map:
		return (t.Key.Kind == sqltype.Varchar || t.Key.Kind.Integer()) && supported(t.Elem)
	case sqltype.Boolean, sqltype.Decimal, sqltype.Varchar, sqltype.Varbinary, sqltype.Date, sqltype.TimestampLTZ:
		return true
	}
	return t.Kind.Integer() || t.Kind.Approximate()
}

// Manifest returns the signature that the module will report, for planning without running it.
func (s *Script) Manifest() []byte {
	endpoints, _ := json.Marshal(s.Endpoints) // strings always encode
	return fmt.Appendf(nil, `{"abi":{"major":1,"minor":4},"sdk":"inline","functions":[{"name":%q,"endpoints":%s,"requires":["nested"],`+
		`"inputs":[{"name":"arguments","columns":%q}],"outputs":[{"name":"out","columns":"value:%s"}]}]}`, s.Function, endpoints, s.Takes.String(), s.Gives.String())
}

func (s *Script) python(body string) string {
	var hints strings.Builder
	for _, a := range s.Takes.Fields {
		fmt.Fprintf(&hints, "%q: %s, ", a.Name, pythonHint(&a.Type))
	}
	for _, name := range s.Endpoints {
		fmt.Fprintf(&hints, "%q: weir.Endpoint, ", name)
	}
	imports := "from datetime import date, datetime\nfrom typing import Annotated\nimport weir\nfrom weir._scalar import inline\n"
	fmt.Fprintf(&hints, `"return": %s`, pythonHint(&s.Gives))
	if strings.Contains(hints.String(), "Decimal") { // which is slow to import
		imports += "from decimal import Decimal\n"
	}
	literal, _ := json.Marshal(body) // a JSON string without surrogate escapes is a Python string
	return fmt.Sprintf("%sinline(%q, {%s}, %s)\n", imports, s.Function, hints.String(), literal)
}

var pythonHints = map[schema.Kind]string{
	schema.Bool: "bool", schema.Int8: "weir.int8", schema.Int16: "weir.int16", schema.Int32: "weir.int32", schema.Int64: "int",
	schema.Float32: "weir.float32", schema.Float64: "float", schema.Utf8: "str", schema.Binary: "bytes", schema.Date32: "date", schema.Timestamp: "datetime",
}

func pythonHint(t *schema.Type) string {
	hint := pythonHints[t.Kind]
	switch t.Kind {
	case schema.Decimal:
		hint = fmt.Sprintf("Annotated[Decimal, weir.decimal(%d, %d)]", t.Precision, t.Scale)
	case schema.List:
		hint = "list[" + pythonHint(t.Elem) + "]"
	case schema.Map:
		hint = "dict[" + pythonHint(t.Key) + ", " + pythonHint(t.Elem) + "]"
	}
	if t.Nullable {
		return hint + " | None"
	}
	return hint
}

// javaScript starts the body on the first line, so that errors name the lines of the body.
func (s *Script) javaScript(body string) string {
	var names, types []string
	for _, a := range s.Takes.Fields {
		names, types = append(names, a.Name), append(types, javaScriptColumn(&a.Type))
	}
	var awaits string
	if len(s.Endpoints) > 0 {
		awaits = "{" + strings.Join(s.Endpoints, ": $weir.endpoint(), ") + ": $weir.endpoint()}, async "
		names = append(names, "{"+strings.Join(s.Endpoints, ", ")+"}")
	}
	return fmt.Sprintf("import * as $weir from \"weir\"; const $function = $weir.scalar([%s], %s, %s(%s) => {%s\n})\nexport { $function as %s }\n",
		strings.Join(types, ", "), javaScriptColumn(&s.Gives), awaits, strings.Join(names, ", "), body, s.Function)
}

func javaScriptColumn(t *schema.Type) string {
	var column string
	switch t.Kind {
	case schema.List:
		column = "[" + javaScriptColumn(t.Elem) + "]"
	case schema.Map:
		column = "$weir.dict(" + javaScriptColumn(t.Key) + ", " + javaScriptColumn(t.Elem) + ")"
	default:
		return `"` + t.String() + `"`
	}
	if t.Nullable {
		return "$weir.nullable(" + column + ")"
	}
	return column
}
