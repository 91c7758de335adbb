package expr

import (
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// A string can hold any bytes inside an expression, so that CAST(FROM_BASE64(s) AS BYTES) loses nothing. A STRING column
// must be valid UTF-8, so invalid sequences are replaced in the result.

// withValidText returns a unit that replaces invalid UTF-8 in the result of root, or root if it cannot contain any.
func withValidText(root *unit) *unit {
	if !containsText(root.node.Type) || !convertsBytes(root.node) {
		return root
	}
	return &unit{node: &Node{Op: OpCall, Type: root.node.Type}, args: []*unit{root}, storage: root.storage, run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
		value := validValue(u.node.Type, a[0].item(u.storage, i))
		u.out.put(u.storage, i, &value)
	})}
}

// convertsBytes reports whether an expression turns arbitrary bytes into a string.
func convertsBytes(n *Node) bool {
	switch {
	case n.Op == OpConstant:
		return !isValidValue(n.Type, n.Value)
	case n.Op != OpCall:
		return false
	case n.Name == templateName:
		body, err := templateBody(n)
		return err == nil && (convertsBytes(body) || slices.ContainsFunc(n.Args[1:], convertsBytes))
	case n.Name == "FROM_BASE64", containsText(n.Type) && slices.ContainsFunc(n.Args, func(a *Node) bool { return a.Type.Contains(sqltype.Kind.Blob) }):
		return true
	}
	return slices.ContainsFunc(n.Args, convertsBytes)
}

func containsText(t sqltype.Type) bool { return t.Contains(sqltype.Kind.Text) }

func isValidValue(t sqltype.Type, v *Constant) bool {
	for i := range v.Parts {
		if !isValidValue(part(t, i), &v.Parts[i]) {
			return false
		}
	}
	return !t.Kind.Text() || utf8.ValidString(v.Text)
}

// validValue returns v with all of its strings made valid. It does not modify the parts of v.
func validValue(t sqltype.Type, v Constant) Constant {
	if isValidValue(t, &v) {
		return v
	}
	v.Text, v.Parts = validText(v.Text), slices.Clone(v.Parts)
	for i := range v.Parts {
		v.Parts[i] = validValue(part(t, i), v.Parts[i])
	}
	return v
}

// validText replaces each invalid UTF-8 sequence with U+FFFD, as Java does. strings.ToValidUTF8 would merge adjacent ones.
func validText(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	valid, _ := unicode.UTF8.NewDecoder().String(s) // this decoder accepts any input
	return valid
}
