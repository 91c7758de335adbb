package expr

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// documents returns the JSON functions. The parser encodes the keywords between their arguments, such as NULL ON ERROR,
// in an additional argument.
func documents() []Function {
	return []Function{
		{Name: "JSON_VALUE", Args: "json, path [RETURNING type] [NULL|ERROR|DEFAULT value ON EMPTY] [… ON ERROR]", Doc: "Extracts the scalar at the given path from a JSON string and returns it as a string or as the given type.", Example: `JSON_VALUE('{"a":[7]}', '$.a[0]')`, Answer: "7",
			least: 2, most: 5, bind: bindAtPath(text.Null()), run: everyRow(jsonValue), prepare: preparePath},
		{Name: "JSON_QUERY", Args: "json, path [WITH WRAPPER] [NULL|EMPTY ARRAY|EMPTY OBJECT|ERROR ON EMPTY] [… ON ERROR]", Doc: "Extracts the array or object at the given path from a JSON string and returns it as JSON.", Example: `JSON_QUERY('{"a":[7, 8]}', '$.a')`, Answer: "[7,8]",
			least: 2, most: 3, bind: bindAtPath(text.Null()), run: everyRow(jsonQuery), prepare: preparePath},
		{Name: "JSON_EXISTS", Args: "json, path [TRUE|FALSE|UNKNOWN|ERROR ON ERROR]", Doc: "Returns whether a JSON string contains a non-null value at a path.", Example: `JSON_EXISTS('{"a":1}', '$.b')`, Answer: "FALSE",
			least: 2, most: 3, bind: bindAtPath(boolean.Null()), run: everyRow(jsonExists), prepare: preparePath},
		{Name: "JSON_STRING", Args: "value", Doc: "Serializes a value as JSON.", Example: "JSON_STRING(ARRAY['a', 'b'])", Answer: `["a","b"]`, least: 1, most: 1, bind: bindText,
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				start := len(e.bytes)
				v := a[0].item(u.args[0].storage, i)
				e.bytes = appendJSON(e.bytes, u.args[0].node.Type, &v)
				u.out.Texts[i] = e.keepText(start)
			})},
		{Name: "JSON_OBJECT", Args: "[KEY key VALUE value, …] [NULL|ABSENT ON NULL]", Doc: "Builds a JSON object from key-value pairs.", Example: "JSON_OBJECT('a' VALUE 1)", Answer: `{"a":1}`,
			least: 1, most: -1, bind: bindJSON, run: everyRow(jsonObject)},
		{Name: "JSON_ARRAY", Args: "value, … [NULL|ABSENT ON NULL]", Doc: "Builds a JSON array from values.", Example: "JSON_ARRAY(1, 'b')", Answer: `[1,"b"]`,
			least: 1, most: -1, bind: bindJSON, run: everyRow(jsonArray)},
		{Name: "JSON", Args: "text", Doc: "Embeds a JSON string in JSON_OBJECT or JSON_ARRAY without quoting it.", Example: `JSON_ARRAY(JSON('{"a": 1}'))`, Answer: `[{"a":1}]`, least: 1, most: 1, bind: gives(text, text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				if !json.Valid([]byte(a[0].Texts[i])) {
					e.fail(i, "invalid JSON: %s", clipped(a[0].Texts[i]))
					u.null(e, i)
					return
				}
				u.out.Texts[i] = string(appendTidy(nil, strings.TrimLeft(a[0].Texts[i], jsonBlank)))
			})},
		{Name: "JSON_QUOTE", Args: "text", Doc: "Quotes and escapes a string as a JSON string.", Example: `JSON_QUOTE('a"b')`, Answer: `"a\"b"`, least: 1, most: 1, bind: gives(text, text),
			run: textOf(func(dst []byte, _ *unit, i int32, a []*Vector) []byte {
				return appendASCII(dst, a[0].Texts[i])
			})},
		{Name: "JSON_UNQUOTE", Args: "text", Doc: "Unquotes a JSON string. Any other input is returned unchanged.", Example: `JSON_UNQUOTE('"a"')`, Answer: "a", least: 1, most: 1, bind: gives(text, text),
			run: mapped(func(s string) string {
				if len(s) > 1 && s[0] == '"' && json.Valid([]byte(s)) {
					return jsonText(s)
				}
				return s
			})},
		{Name: "IS JSON", least: 2, most: 2, bind: func(b *binding) (sqltype.Type, error) { return boolean, b.want(0, text) }, run: everyRow(isJSON)},
		{Name: "JSON ELEMENTS", least: 1, most: 1, bind: gives(sqltype.Type{Kind: sqltype.Array, Elem: nullText(), Nullable: true}, text),
			run: byRow(jsonElements)},
		{Name: "JSON PAIR", least: 3, most: 3, bind: bindText, run: everyRow(jsonPair)},
		{Name: "JSON OF PARTS", least: 2, most: 2, bind: func(b *binding) (sqltype.Type, error) {
			return sqltype.Type{Kind: sqltype.Varchar, Precision: 2000}, b.want(1, text)
		}, run: everyRow(jsonOfParts)},
	}
}

func bindText(b *binding) (sqltype.Type, error) { return text.Or(b.nullable()), nil }

func bindJSON(*binding) (sqltype.Type, error) { return text, nil }

// bindAtPath binds (json, path[, modes[, default on empty, default on error]]).
func bindAtPath(result sqltype.Type) func(*binding) (sqltype.Type, error) {
	return func(b *binding) (sqltype.Type, error) {
		if err := b.want(0, text); err != nil {
			return result, err
		}
		p := b.args[1]
		if p.Op != OpConstant || !p.Type.Kind.Text() {
			return result, fmt.Errorf("the path of %s must be a string literal, such as '$.a'", b.name)
		}
		if _, err := parsePath(p.Value.Text); err != nil {
			return result, err
		}
		for i := 3; i < len(b.args); i++ {
			n, err := Cast(b.args[i], text.Null(), b.zone)
			if err != nil {
				return result, err
			}
			b.args[i] = n
		}
		return result.Or(result.Nullable || b.args[0].Type.Nullable), nil
	}
}

// atPath contains the parsed constant arguments of a call.
type atPath struct {
	path             *path
	wrapper          string
	onEmpty, onError string
}

func preparePath(u *unit) error {
	p, err := parsePath(u.args[1].node.Value.Text)
	if err != nil {
		return err
	}
	if text := u.args[1].node.Value.Text; pathFilter.MatchString(text) {
		p.exactText = text
	}
	at := &atPath{path: p, onEmpty: "NULL", onError: "NULL"}
	if len(u.args) > 2 {
		modes := strings.Split(u.args[2].node.Value.Text, ",")
		at.wrapper, at.onEmpty, at.onError = modes[0], modes[1], modes[2]
	}
	u.memory = at
	return nil
}

type outcome uint8

const (
	found outcome = iota
	empty         // no value, or one of the wrong kind
	wrong         // an error: a strict path without a match, or invalid JSON
)

// look finds the JSON text at the path of a call.
func (u *unit) look(doc string) (string, outcome) {
	p := u.memory.(*atPath).path
	fault := empty
	if p.strict {
		fault = wrong
	}
	if !json.Valid([]byte(doc)) {
		var first json.RawMessage // trailing text is ignored
		if err := json.NewDecoder(strings.NewReader(doc)).Decode(&first); err != nil {
			return "", fault
		}
		doc = string(first)
	}
	v, ok := p.find(doc)
	switch {
	case !ok, v == "null":
		return "", fault
	}
	return v, found
}

// otherwise applies the ON EMPTY or ON ERROR behavior of a call.
func (u *unit) otherwise(e *Eval, i int32, a []*Vector, o outcome) {
	at := u.memory.(*atPath)
	mode, value := at.onEmpty, 3
	if o == wrong {
		mode, value = at.onError, 4
	}
	switch mode {
	case "DEFAULT":
		v := a[value].item(inTexts, i)
		u.give(e, i, &v)
	case "ERROR":
		e.fail(i, "%s found no value at path %s", u.node.Name, u.args[1].node.Value.Text)
		u.null(e, i)
	case "EMPTY ARRAY":
		u.out.Texts[i] = "[]"
	case "EMPTY OBJECT":
		u.out.Texts[i] = "{}"
	default:
		u.null(e, i)
	}
}

func single(v string) bool { return v[0] != '{' && v[0] != '[' }

func jsonValue(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	v, o := u.look(a[0].Texts[i])
	if o == found && !single(v) {
		if o = empty; u.memory.(*atPath).path.strict {
			o = wrong
		}
	}
	switch {
	case o != found:
		u.otherwise(e, i, a, o)
	case v[0] == '"':
		u.out.Texts[i] = jsonText(v)
	default:
		u.out.Texts[i] = plainNumber(v)
	}
}

// plainNumber formats a JSON number with an exponent as Java does: 1e3 is 1E+3, 1e-3 is 0.001.
func plainNumber(v string) string {
	if v == "-0" {
		return "0"
	}
	at := strings.IndexAny(v, "eE")
	if at < 0 || v[0] != '-' && (v[0] < '0' || v[0] > '9') {
		return v
	}
	exponent, err := strconv.Atoi(v[at+1:])
	if err != nil {
		return v
	}
	sign, digits := "", v[:at]
	if digits[0] == '-' {
		sign, digits = "-", digits[1:]
	}
	whole, decimals, _ := strings.Cut(digits, ".")
	scale := len(decimals) - exponent
	if digits = strings.TrimLeft(whole+decimals, "0"); digits == "" {
		digits = "0"
	}
	switch shown := len(digits) - 1 - scale; {
	case scale == 0:
		return sign + digits
	case scale > 0 && shown >= -6:
		for len(digits) <= scale {
			digits = "0" + digits
		}
		return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	default:
		if len(digits) > 1 {
			digits = digits[:1] + "." + digits[1:]
		}
		return fmt.Sprintf("%s%sE%+d", sign, digits, shown)
	}
}

func jsonQuery(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	at := u.memory.(*atPath)
	v, o := u.look(a[0].Texts[i])
	if o == found {
		v = string(appendTidy(nil, v))
		switch {
		case at.wrapper == "WITH" || at.wrapper == "CONDITIONAL" && v[0] != '[':
			v = "[" + v + "]"
		case single(v):
			if o = empty; at.path.strict {
				o = wrong
			}
		}
	}
	if u.out.Texts[i] = v; o != found {
		u.otherwise(e, i, a, o)
	}
}

func jsonExists(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		u.null(e, i)
		return
	}
	_, o := u.look(a[0].Texts[i])
	u.out.Bools[i] = o == found
	if o != wrong {
		return
	}
	switch u.memory.(*atPath).onError {
	case "TRUE":
		u.out.Bools[i] = true
	case "UNKNOWN":
		u.null(e, i)
	case "ERROR":
		e.fail(i, "JSON_EXISTS found no value at path %s", u.args[1].node.Value.Text)
		u.null(e, i)
	}
}

func isJSON(_ *Eval, u *unit, i int32, a []*Vector) {
	if u.out.Bools[i] = false; a[0].Null(i) {
		return
	}
	s := strings.TrimLeft(a[0].Texts[i], jsonBlank)
	ok := json.Valid([]byte(s))
	switch a[1].Texts[i] {
	case "OBJECT":
		ok = ok && s[0] == '{'
	case "ARRAY":
		ok = ok && s[0] == '['
	case "SCALAR":
		ok = ok && single(s)
	}
	u.out.Bools[i] = ok
}

// The first argument of JSON_OBJECT and JSON_ARRAY has a letter for NULL, which is kept (N) or omitted (A), and one for
// each value: J if the value is already JSON.

func jsonArray(e *Eval, u *unit, i int32, a []*Vector) {
	modes := u.args[0].node.Value.Text
	start := len(e.bytes)
	e.bytes = append(e.bytes, '[')
	for n := 1; n < len(a); n++ {
		if a[n].Null(i) && modes[0] == 'A' {
			continue
		}
		if len(e.bytes) > start+1 {
			e.bytes = append(e.bytes, ',')
		}
		e.bytes = u.appendPart(e.bytes, i, a, n, modes[n] == 'J')
	}
	e.bytes = append(e.bytes, ']')
	u.out.Texts[i] = e.keepText(start)
}

func (u *unit) appendPart(dst []byte, i int32, a []*Vector, n int, ready bool) []byte {
	if ready && !a[n].Null(i) {
		return append(dst, a[n].Texts[i]...)
	}
	v := a[n].item(u.args[n].storage, i)
	return appendJSON(dst, u.args[n].node.Type, &v)
}

func jsonObject(e *Eval, u *unit, i int32, a []*Vector) {
	modes := u.args[0].node.Value.Text
	var members []member
	for n := 1; n+1 < len(a); n += 2 {
		switch {
		case a[n].Null(i):
			e.fail(i, "the keys of JSON_OBJECT must not be NULL")
		case a[n+1].Null(i) && modes[0] == 'A':
		default:
			key := string(appendValue(nil, u.args[n].node.Type, a[n], i))
			members = append(members, member{key, string(u.appendPart(nil, i, a, n+1, modes[(n+1)/2] == 'J'))})
		}
	}
	start := len(e.bytes)
	e.bytes = appendObject(e.bytes, members)
	u.out.Texts[i] = e.keepText(start)
}

// jsonElements returns the elements of a JSON array as strings.
func jsonElements(e *Eval, u *unit, i int32, a []*Vector) {
	parts := partsOf(a[0].Texts[i])
	out := e.texts(parts)
	for n, part := range parts {
		if out.Parts[n].Null = part == "null"; part[0] == '"' {
			out.Parts[n].Text = jsonText(part)
		}
	}
	u.out.Items[i] = out
}

// jsonPair writes a member for JSON_OBJECTAGG, or NULL to omit it. Its first argument is like that of JSON_OBJECT.
func jsonPair(e *Eval, u *unit, i int32, a []*Vector) {
	mode := u.args[0].node.Value.Text
	if a[1].Null(i) || a[2].Null(i) && mode[0] == 'A' {
		u.null(e, i)
		return
	}
	key := string(appendValue(nil, u.args[1].node.Type, a[1], i))
	start := len(e.bytes)
	e.bytes = append(appendQuoted(e.bytes, key), ':')
	e.bytes = u.appendPart(e.bytes, i, a, 2, len(mode) > 1)
	u.out.Texts[i] = e.keepText(start)
}

// jsonOfParts puts brackets around the members or elements that an aggregate joined.
func jsonOfParts(e *Eval, u *unit, i int32, a []*Vector) {
	inner := ""
	if !a[1].Null(i) {
		inner = a[1].Texts[i]
	}
	if a[0].Texts[i] == "[" {
		u.out.Texts[i] = "[" + inner + "]"
		return
	}
	var members []member
	for rest := inner; rest != ""; {
		end := jsonEnd(rest)
		key, value := jsonText(rest[:end]), rest[end+1:]
		end = jsonEnd(value)
		if slices.ContainsFunc(members, func(m member) bool { return m.key == key }) {
			e.fail(i, "duplicate key %s in JSON_OBJECTAGG", clipped(key))
			u.null(e, i)
			return
		}
		members = append(members, member{key, value[:end]})
		rest = strings.TrimPrefix(value[end:], ",")
	}
	u.out.Texts[i] = string(appendObject(nil, members))
}
