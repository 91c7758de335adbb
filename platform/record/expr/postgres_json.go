package expr

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// pgJSON are the operators that extract a member or an element. They follow PostgreSQL's type json, which preserves the text.
func pgJSON() map[string]pgFunction {
	return map[string]pgFunction{
		"->": {least: 2, most: 2, bind: bindJSONStep, run: jsonStep},
		"->>": {least: 2, most: 2, bind: bindJSONStep, run: func(c *pgCall, a []Constant) (Constant, error) {
			v, err := jsonStep(c, a)
			if v.Null = v.Null || v.Text == "null"; strings.HasPrefix(v.Text, `"`) {
				v.Text = jsonText(v.Text)
			}
			return v, err
		}},
	}
}

func bindJSONStep(p *pgBinder, a []*Node) *Node {
	document, key, result := p.resolve(a[0], text), p.resolve(a[1], text), text
	if document.Type.Kind.Nested() {
		document = p.call("JSON_STRING", document)
	}
	isVariant := document.Type.Kind == sqltype.Variant
	if !isVariant && !document.Type.Kind.Text() || !key.Type.Kind.Text() && !key.Type.Kind.Integer() {
		return p.fail("the operator %s requires JSON and a key or an index, got %s and %s", p.name, a[0].Type.Plain(), a[1].Type.Plain())
	}
	if isVariant && p.name == "->" {
		result = variant
	}
	return p.node(result, document, key)
}

// jsonStep returns the last member with a key, or the element at a 0-based index. A negative index counts from the end.
func jsonStep(c *pgCall, a []Constant) (Constant, error) {
	document := strings.Trim(a[0].Text, jsonBlank)
	if c.arg(0).Kind == sqltype.Variant {
		document = string(appendVariant(nil, document))
	} else if !json.Valid([]byte(document)) {
		return Constant{}, fmt.Errorf("invalid input syntax for type json: %q", clipped(document))
	}
	members, byKey := membersOf(document), c.arg(1).Kind.Text()
	for n, m := range slices.Backward(members) {
		atIndex := int64(n) == a[1].Int || int64(n-len(members)) == a[1].Int
		if byKey && document[0] == '{' && m.key == a[1].Text || !byKey && document[0] == '[' && atIndex {
			return Constant{Text: m.value}, nil
		}
	}
	return Constant{Null: true}, nil
}
