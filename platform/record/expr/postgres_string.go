package expr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	errTextLength      = fmt.Errorf("the result exceeds the limit of %d bytes", MaxTextBytes)
	errSubstringLength = errors.New("negative substring length not allowed")

	plainIdentifier = lazyregexp.New(`^[a-z_][a-z0-9_]*$`)
	uuidSyntax      = lazyregexp.New(`^([0-9a-f]{8})-?([0-9a-f]{4})-?([0-9a-f]{4})-?([0-9a-f]{4})-?([0-9a-f]{12})$`)
)

// stringFunction defines a function that returns a string.
func stringFunction(least int, f func(a []Constant) (string, error), parameters ...sqltype.Type) pgFunction {
	return pgFunction{least: least, most: len(parameters), bind: signature(text, parameters...), run: func(_ *pgCall, a []Constant) (Constant, error) {
		s, err := f(a)
		return Constant{Text: s}, err
	}}
}

func stringMapping(f func(string) string) pgFunction {
	return stringFunction(1, func(a []Constant) (string, error) { return f(a[0].Text), nil }, text)
}

// pgStrings are the string functions whose results differ from Flink's.
func pgStrings() map[string]pgFunction {
	return map[string]pgFunction{
		"||": {least: 2, most: 2, bind: func(p *pgBinder, a []*Node) *Node {
			if kx, ky := a[0].Type.Kind, a[1].Type.Kind; kx.Nested() || ky.Nested() || kx.Blob() || ky.Blob() || !kx.Text() && !ky.Text() && kx != sqltype.Null && ky != sqltype.Null {
				return p.mismatch(a...)
			}
			return p.call("CONCAT", p.cast(a[0], text), p.cast(a[1], text))
		}},
		"CONCAT": {least: 1, most: -1, bind: func(p *pgBinder, a []*Node) *Node {
			return p.call(PostgresPrefix+"CONCAT_WS", append([]*Node{Text("")}, a...)...)
		}},
		"FORMAT": {least: 1, most: -1, nulls: true, bind: bindPrinted, run: pgFormat},
		"CONCAT_WS": {least: 2, most: -1, nulls: true, bind: bindPrinted,
			run: func(c *pgCall, a []Constant) (Constant, error) {
				var parts []string
				for i := 1; i < len(a); i++ {
					if !a[i].Null {
						parts = append(parts, pgText(c.arg(i), &a[i], c.zone))
					}
				}
				return Constant{Text: strings.Join(parts, a[0].Text), Null: a[0].Null}, nil
			}},
		"ARRAY_TO_STRING": {least: 2, most: 2,
			bind: func(p *pgBinder, a []*Node) *Node {
				if array := p.resolve(a[0], sqltype.Type{Kind: sqltype.Array, Elem: nullText()}); array.Type.Kind == sqltype.Array && !array.Type.Elem.Kind.Nested() {
					return p.node(text, array, p.as(a[1], text))
				}
				return p.mismatch(a...)
			},
			run: func(c *pgCall, a []Constant) (Constant, error) {
				var parts []string
				for i := range a[0].Parts {
					if part := &a[0].Parts[i]; !part.Null {
						parts = append(parts, pgText(*c.arg(0).Elem, part, c.zone))
					}
				}
				return Constant{Text: strings.Join(parts, a[1].Text)}, nil
			}},
		"UPPER":       stringMapping(strings.ToUpper),
		"LOWER":       stringMapping(strings.ToLower),
		"INITCAP":     stringMapping(pgInitcap),
		"QUOTE_IDENT": stringMapping(PostgresIdentifier),
		"BPCHAR INPUT": stringFunction(1, func(a []Constant) (string, error) {
			if strings.HasSuffix(a[0].Text, " ") {
				return "", errors.New("a bpchar value with trailing spaces is not supported; cast to text instead")
			}
			return a[0].Text, nil
		}, text),
		"UUID INPUT": stringFunction(1, func(a []Constant) (string, error) {
			if groups := uuidSyntax.FindStringSubmatch(strings.ToLower(a[0].Text)); groups != nil {
				return strings.Join(groups[1:], "-"), nil
			}
			return "", fmt.Errorf("invalid input syntax for type uuid: %q", clipped(a[0].Text))
		}, text),
		"SUBSTR":    pgSubstr(),
		"SUBSTRING": pgSubstring(),
		"LEFT": stringFunction(2, func(a []Constant) (string, error) {
			if a[1].Int < 0 {
				return cut(a[0].Text, 0, int64(runes(a[0].Text))+a[1].Int), nil
			}
			return cut(a[0].Text, 0, a[1].Int), nil
		}, text, integer),
		"RIGHT": stringFunction(2, func(a []Constant) (string, error) {
			n := int64(runes(a[0].Text))
			if a[1].Int < 0 {
				return cut(a[0].Text, -a[1].Int, n), nil
			}
			return cut(a[0].Text, max(0, n-a[1].Int), n), nil
		}, text, integer),
		"REPLACE": stringFunction(3, func(a []Constant) (string, error) {
			switch {
			case a[1].Text == "":
				return a[0].Text, nil
			case strings.Count(a[0].Text, a[1].Text)*len(a[2].Text) > MaxTextBytes:
				return "", errTextLength
			}
			return strings.ReplaceAll(a[0].Text, a[1].Text, a[2].Text), nil
		}, text, text, text),
		"LPAD": pgPad(true),
		"RPAD": pgPad(false),
		"OVERLAY": stringFunction(3, func(a []Constant) (string, error) {
			start, length := a[2].Int-1, int64(runes(a[1].Text))
			if len(a) == 4 {
				length = a[3].Int
			}
			if start < 0 {
				return "", errSubstringLength
			}
			return cut(a[0].Text, 0, start) + a[1].Text + cut(a[0].Text, max(0, start+length), sqltype.Unbounded), nil
		}, text, text, integer, integer),
		"TRANSLATE": stringFunction(3, func(a []Constant) (string, error) {
			return string(translate(nil, 0, []*Vector{{Texts: []string{a[0].Text}}, {Texts: []string{a[1].Text}}, {Texts: []string{a[2].Text}}})), nil
		}, text, text, text),
		"SPLIT_PART": stringFunction(3, pgSplitPart, text, text, integer),
		"CHR": stringFunction(1, func(a []Constant) (string, error) {
			if r := rune(a[0].Int); r > 0 && utf8.ValidRune(r) {
				return string(r), nil
			}
			return "", fmt.Errorf("%d is not a valid character code", a[0].Int)
		}, integer),
		"ASCII": {least: 1, most: 1, bind: signature(integer, text), run: func(_ *pgCall, a []Constant) (Constant, error) {
			r, size := utf8.DecodeRuneInString(a[0].Text)
			return Constant{Int: int64(r) * int64(min(size, 1))}, nil
		}},
		"POSITION": {least: 2, most: 2, bind: signature(integer, text), run: func(_ *pgCall, a []Constant) (Constant, error) {
			if before, _, found := strings.Cut(a[1].Text, a[0].Text); found {
				return Constant{Int: int64(runes(before)) + 1}, nil
			}
			return Constant{}, nil
		}},
	}
}

func pgSubstr() pgFunction {
	return stringFunction(2, func(a []Constant) (string, error) {
		start, end := a[1].Int-1, int64(sqltype.Unbounded)
		if len(a) == 3 {
			if end = start + a[2].Int; end < start {
				return "", errSubstringLength
			}
		}
		return cut(a[0].Text, max(0, start), end), nil
	}, text, integer, integer)
}

func pgSubstring() pgFunction {
	f := pgSubstr()
	byPosition := f.bind
	f.bind = func(p *pgBinder, a []*Node) *Node {
		if !slices.ContainsFunc(a[1:], func(n *Node) bool { return !n.Type.Kind.Text() }) {
			return p.fail("substring with a pattern is not supported; pass the position as an integer")
		}
		return byPosition(p, a)
	}
	return f
}

func pgInitcap(s string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		out := unicode.ToUpper(r)
		if inWord {
			out = unicode.ToLower(r)
		}
		inWord = unicode.IsLetter(r) || unicode.IsDigit(r)
		return out
	}, s)
}

func pgPad(left bool) pgFunction {
	return stringFunction(2, func(a []Constant) (string, error) {
		s, fill := cut(a[0].Text, 0, a[1].Int), " "
		if len(a) == 3 {
			fill = a[2].Text
		}
		missing := a[1].Int - int64(runes(s))
		switch {
		case missing <= 0 || fill == "":
			return s, nil
		case missing > MaxTextBytes/utf8.UTFMax:
			return "", errTextLength
		}
		padding := cut(strings.Repeat(fill, int(missing)/runes(fill)+1), 0, missing)
		if left {
			return padding + s, nil
		}
		return s + padding, nil
	}, text, integer, text)
}

func pgSplitPart(a []Constant) (string, error) {
	parts, n := []string{a[0].Text}, int(a[2].Int)
	if a[1].Text != "" {
		parts = strings.Split(a[0].Text, a[1].Text)
	}
	switch {
	case n == 0:
		return "", errors.New("field position must not be zero")
	case n < 0:
		n += len(parts) + 1
	}
	if n < 1 || n > len(parts) {
		return "", nil
	}
	return parts[n-1], nil
}
