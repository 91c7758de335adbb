package expr

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	text    = sqltype.String()
	integer = sqltype.Of(sqltype.Int)
)

// texts returns the string functions.
func texts() []Function {
	return []Function{
		{Name: "||", least: 2, most: -1, bind: bindJoin, run: textOf(join)},
		{Name: "CONCAT", Args: "text, …", Doc: "Concatenates the strings. Returns NULL if any argument is NULL.", Example: "CONCAT('a', 'b')", Answer: "ab",
			least: 1, most: -1, bind: func(b *binding) (sqltype.Type, error) {
				if err := b.bare(); err != nil {
					return text, err
				}
				return gives(text, text)(b)
			}, run: textOf(join)},
		{Name: "UPPER", Args: "text", Doc: "Converts the string to uppercase.", Example: "UPPER('straße')", Answer: "STRASSE", least: 1, most: 1, bind: bindAsIs, run: byRow(upper)},
		{Name: "LOWER", Args: "text", Doc: "Converts the string to lowercase.", Example: "LOWER('ABC')", Answer: "abc", least: 1, most: 1, bind: bindAsIs,
			run: byRow(lower)},
		{Name: "CHAR_LENGTH", Args: "text", Doc: "Returns the number of characters in the string.", Example: "CHAR_LENGTH('été')", Answer: "3", least: 1, most: 1, bind: gives(integer, text),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Ints[i] = int64(runes(a[0].Texts[i])) })},
		{Name: "TRIM", Args: "[BOTH|LEADING|TRAILING characters FROM] text", Doc: "Removes leading or trailing spaces, or the given characters. The default is BOTH.", Example: "TRIM(LEADING 'x' FROM 'xxa')", Answer: "a",
			least: 1, most: 3, bind: bindSameText, run: byRow(trim)},
		{Name: "LTRIM", Args: "text[, characters]", Doc: "Removes leading spaces, or the given characters.", Example: "LTRIM('  a')", Answer: "a", least: 1, most: 2, bind: bindFirstText,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Texts[i] = strings.TrimLeft(a[0].Texts[i], characters(a, i))
			})},
		{Name: "RTRIM", Args: "text[, characters]", Doc: "Removes trailing spaces, or the given characters.", Example: "RTRIM('a  ')", Answer: "a", least: 1, most: 2, bind: bindFirstText,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Texts[i] = strings.TrimRight(a[0].Texts[i], characters(a, i))
			})},
		{Name: "SUBSTRING", Args: "text, start[, length]", Doc: "Returns the substring that starts at the given 1-based position. A negative start counts from the end.", Example: "SUBSTRING('abcdef', 2, 3)", Answer: "bcd",
			least: 2, most: 3, bind: bindSubstring, run: byRow(substring)},
		{Name: "LEFT", Args: "text, length", Doc: "Returns the leftmost characters of the string.", Example: "LEFT('abc', 2)", Answer: "ab", least: 2, most: 2, bind: bindSubstring,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Texts[i] = cut(a[0].Texts[i], 0, a[1].Ints[i]) })},
		{Name: "RIGHT", Args: "text, length", Doc: "Returns the rightmost characters of the string.", Example: "RIGHT('abc', 2)", Answer: "bc", least: 2, most: 2, bind: bindSubstring,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				s := a[0].Texts[i]
				n := int64(runes(s))
				u.out.Texts[i] = cut(s, max(0, n-max(0, a[1].Ints[i])), n)
			})},
		{Name: "REPLACE", Args: "text, old, new", Doc: "Replaces all occurrences of a substring.", Example: "REPLACE('banana', 'an', 'o')", Answer: "booa",
			least: 3, most: 3, bind: gives(text, text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				u.out.Texts[i] = e.replaced(a[0].Texts[i], a[1].Texts[i], a[2].Texts[i])
			})},
		{Name: "POSITION", Args: "substring IN text [FROM start]", Doc: "Returns the 1-based position of the substring, or 0 if it is not found.", Example: "POSITION('n' IN 'banana')", Answer: "3", least: 2, most: 3, bind: gives(integer, text, text, integer), run: byRow(position)},
		{Name: "CONCAT_WS", Args: "separator, text, …", Doc: "Concatenates the strings with a separator, skipping NULLs.", Example: "CONCAT_WS('-', 'a', NULL, 'b')", Answer: "a-b",
			least: 1, most: -1, bind: func(b *binding) (sqltype.Type, error) {
				_, err := gives(text, text)(b)
				return text.Or(b.nullable()), err
			}, run: everyRow(joinPresent)},
		{Name: "BTRIM", Args: "text[, characters]", Doc: "Removes leading and trailing spaces, or the given characters.", Example: "BTRIM('xax', 'x')", Answer: "a", least: 1, most: 2, bind: gives(text, text),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Texts[i] = strings.Trim(a[0].Texts[i], characters(a, i))
			})},
		{Name: "INITCAP", Args: "text", Doc: "Capitalizes the first letter of each word. Words consist of ASCII letters and digits.", Example: "INITCAP('hello wORLD')", Answer: "Hello World", least: 1, most: 1, bind: bindAsIs, run: textOf(capitals)},
		{Name: "LPAD", Args: "text, length, padding", Doc: "Left-pads or truncates the string to the given length.", Example: "LPAD('7', 3, '0')", Answer: "007", least: 3, most: 3, bind: bindPad, run: byRow(pad(true))},
		{Name: "RPAD", Args: "text, length, padding", Doc: "Right-pads or truncates the string to the given length.", Example: "RPAD('a', 3, '.')", Answer: "a..", least: 3, most: 3, bind: bindPad, run: byRow(pad(false))},
		{Name: "OVERLAY", Args: "text PLACING new FROM start [FOR length]", Doc: "Replaces the substring that starts at the given position with another string.", Example: "OVERLAY('abcdef' PLACING 'XY' FROM 3)", Answer: "abXYef", least: 3, most: 4,
			bind: func(b *binding) (sqltype.Type, error) {
				_, err := gives(text, text, text, integer)(b)
				length := min(sqltype.Unbounded, b.args[0].Type.Precision+b.args[1].Type.Precision)
				return sqltype.Type{Kind: sqltype.Varchar, Precision: length, Nullable: b.nullable()}, err
			}, run: byRow(overlay)},
		{Name: "LOCATE", Args: "substring, text[, start]", Doc: "Returns the 1-based position of the substring, or 0 if it is not found.", Example: "LOCATE('a', 'banana', 3)", Answer: "4", least: 2, most: 3, bind: gives(integer, text, text, integer),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				from := int64(1)
				if len(a) == 3 {
					from = a[2].Ints[i]
				}
				u.out.Ints[i] = located(a[1].Texts[i], a[0].Texts[i], from)
			})},
		{Name: "INSTR", Args: "text, substring[, start[, occurrence]]", Doc: "Returns the 1-based position of the substring, or 0 if it is not found. A negative start searches backward from the end.", Example: "INSTR('banana', 'n', -1)", Answer: "5", least: 2, most: 4, bind: gives(integer, text, text, integer),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				from, nth := int64(1), int64(1)
				if len(a) > 2 {
					from = a[2].Ints[i]
				}
				if len(a) > 3 {
					nth = a[3].Ints[i]
				}
				u.out.Ints[i] = occurring(a[0].Texts[i], a[1].Texts[i], from, nth)
			})},
		{Name: "PRINTF", Args: "format, value, …", Doc: "Formats values with a Java format string, using specifiers such as %s, %5d or %.2f.", Example: "PRINTF('%s: %05d', 'id', 42)", Answer: "id: 00042", least: 1, most: -1, bind: bindPrintf, run: everyRow(printf)},
		{Name: "TRANSLATE", Args: "text, from, to", Doc: "Replaces each character that occurs in the second argument with the corresponding character in the third argument. Characters without a counterpart are removed.", Example: "TRANSLATE('banana', 'abn', 'xy')", Answer: "yxxx",
			least: 3, most: 3, bind: func(b *binding) (sqltype.Type, error) {
				_, err := gives(text, text)(b)
				return text.Or(b.args[0].Type.Nullable), err
			}, run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				if a[0].Null(i) {
					u.null(e, i)
					return
				}
				start := len(e.bytes)
				e.bytes = translate(e.bytes, i, a)
				u.out.Texts[i] = e.keepText(start)
			})},
		{Name: "ELT", Args: "index, text, …", Doc: "Returns the string argument at the given 1-based index.", Example: "ELT(2, 'a', 'b')", Answer: "b", least: 2, most: -1,
			bind: func(b *binding) (sqltype.Type, error) {
				err := b.want(0, integer)
				if err != nil {
					return text, err
				}
				t, err := b.common(1, 1)
				return t.Null(), err
			}, run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				n := a[0].Ints[i]
				if a[0].Null(i) || n < 1 || n >= int64(len(a)) {
					u.null(e, i)
					return
				}
				v := a[n].item(u.storage, i)
				u.give(e, i, &v)
			})},
		{Name: "ASCII", Args: "text", Doc: "Returns the numeric value of the first byte, or 0 for an empty string.", Example: "ASCII('a')", Answer: "97", least: 1, most: 1, bind: gives(integer, text),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Ints[i] = 0
				if s := a[0].Texts[i]; s != "" {
					u.out.Ints[i] = int64(int8(s[0]))
				}
			})},
		{Name: "CHR", Args: "number", Doc: "Returns the character with the given code, modulo 256.", Example: "CHR(97)", Answer: "a", least: 1, most: 1, bind: gives(text.Null(), long),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Texts[i] = ""
				if n := a[0].Ints[i]; n >= 0 {
					u.out.Texts[i] = string(rune(n & 0xff))
				}
			})},
		test("IS_ALPHA", "Returns whether all characters are letters.", "IS_ALPHA('abc')", "TRUE", unicode.IsLetter),
		test("IS_DIGIT", "Returns whether all characters are digits.", "IS_DIGIT('12a')", "FALSE", unicode.IsDigit),
		{Name: "IS_DECIMAL", Args: "text", Doc: "Returns whether the string is a valid number.", Example: "IS_DECIMAL('-1.5')", Answer: "TRUE", least: 1, most: 1, bind: bindTest,
			run: everyRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				if u.out.Bools[i] = false; !a[0].Null(i) {
					_, u.out.Bools[i] = parseReal(a[0].Texts[i], 64)
				}
			})},
		{Name: "SPLIT_INDEX", Args: "text, separator, index", Doc: "Splits the string and returns the part at a 0-based index, or NULL if the index is out of range.", Example: "SPLIT_INDEX('a,b,c', ',', 1)", Answer: "b",
			least: 3, most: 3, bind: func(b *binding) (sqltype.Type, error) {
				if sep := b.args[1]; sep.Type.Kind.Integer() && sep.Op == OpConstant && !sep.Value.Null {
					b.args[1] = Text(string(rune(sep.Value.Int))) // a character code
				}
				return gives(text.Null(), text, text, integer)(b)
			}, run: byRow(splitIndex)},
		{Name: "STARTSWITH", Args: "text, prefix", Doc: "Returns whether the string starts with the prefix.", Example: "STARTSWITH('abc', 'ab')", Answer: "TRUE", least: 2, most: 2, bind: bytesOrText(boolean),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Bools[i] = strings.HasPrefix(a[0].Texts[i], a[1].Texts[i])
			})},
		{Name: "ENDSWITH", Args: "text, suffix", Doc: "Returns whether the string ends with the suffix.", Example: "ENDSWITH('abc', 'ab')", Answer: "FALSE", least: 2, most: 2, bind: bytesOrText(boolean),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				u.out.Bools[i] = strings.HasSuffix(a[0].Texts[i], a[1].Texts[i])
			})},
		{Name: "REVERSE", Args: "text", Doc: "Reverses the string.", Example: "REVERSE('abc')", Answer: "cba", least: 1, most: 1, bind: gives(text.Null(), text), run: textOf(reverse)},
		{Name: "REPEAT", Args: "text, count", Doc: "Repeats the string the given number of times.", Example: "REPEAT('ab', 2)", Answer: "abab", least: 2, most: 2, bind: gives(text, text, integer), run: byRow(repeatText)},
	}
}

// bindJoin binds ||, whose length is the sum of its operands' lengths.
func bindJoin(b *binding) (sqltype.Type, error) {
	if err := b.bare(); err != nil {
		return text, err
	}
	length, fixed := 0, true
	for i, a := range b.args {
		if err := b.want(i, text); err != nil {
			return text, err
		}
		length = min(sqltype.Unbounded, length+a.Type.Precision)
		fixed = fixed && a.Type.Kind == sqltype.Char
	}
	t := sqltype.Type{Kind: sqltype.Varchar, Precision: length, Nullable: b.nullable()}
	if fixed {
		t.Kind = sqltype.Char
	}
	return t, nil
}

// bindSameText binds functions that never lengthen a string.
func bindSameText(b *binding) (sqltype.Type, error) {
	for i := range b.args {
		if err := b.want(i, text); err != nil {
			return text, err
		}
	}
	t := b.args[len(b.args)-1].Type
	t.Kind = sqltype.Varchar
	return t.Or(b.nullable()), nil
}

// bindSubstring binds functions that extract a substring, which can be NULL.
func bindSubstring(b *binding) (sqltype.Type, error) {
	for _, n := range b.args[1:] {
		if n.Type.Kind != sqltype.Null && !n.Type.Kind.Integer() {
			return text, fmt.Errorf("%s requires integer arguments for the position and length, got %s", b.name, n.Type.Plain())
		}
	}
	if _, err := gives(text, text, integer)(b); err != nil {
		return text, err
	}
	t := b.args[0].Type
	t.Kind = sqltype.Varchar
	return t.Null(), nil
}

// bindAsIs binds functions whose result has the type of their argument.
func bindAsIs(b *binding) (sqltype.Type, error) {
	err := b.want(0, text)
	return b.args[0].Type, err
}

// bindPad binds padding functions, which return NULL for a negative length or empty padding.
func bindPad(b *binding) (sqltype.Type, error) {
	t, err := gives(text, text, integer, text)(b)
	n, filling := b.args[1], b.args[2]
	t.Nullable = t.Nullable || n.Op != OpConstant || n.Value.Int < 0 || filling.Op == OpConstant && filling.Value.Text == ""
	return t, err
}

// bindTest binds tests of a string's characters, which are FALSE for NULL. A number is tested as a string.
func bindTest(b *binding) (sqltype.Type, error) {
	if b.args[0].Type.Kind.Numeric() {
		n, err := Cast(b.args[0], text, b.zone)
		b.args[0] = n
		return boolean, err
	}
	return boolean, b.want(0, text)
}

// bytesOrText binds functions over the bytes of a string or a binary value.
func bytesOrText(result sqltype.Type) func(*binding) (sqltype.Type, error) {
	return func(b *binding) (sqltype.Type, error) {
		for i, a := range b.args {
			if a.Type.Kind.Blob() && a.Type.Kind.Blob() == b.args[0].Type.Kind.Blob() {
				continue
			}
			if err := b.want(i, text); err != nil {
				return result, err
			}
		}
		return result.Or(result.Nullable || b.nullable()), nil
	}
}

// bindFirstText binds functions that never lengthen their first argument.
func bindFirstText(b *binding) (sqltype.Type, error) {
	for i := range b.args {
		if err := b.want(i, text); err != nil {
			return text, err
		}
	}
	t := b.args[0].Type
	t.Kind = sqltype.Varchar
	return t.Or(b.nullable()), nil
}

// test defines a function that reports whether all characters are in a class. It is FALSE for an empty string.
func test(name, doc, example, answer string, is func(rune) bool) Function {
	return Function{Name: name, Args: "text", Doc: doc, Example: example, Answer: answer, least: 1, most: 1, bind: bindTest,
		run: everyRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
			if u.out.Bools[i] = false; a[0].Null(i) {
				return
			}
			s := a[0].Texts[i]
			u.out.Bools[i] = s != "" && strings.IndexFunc(s, func(r rune) bool { return !is(r) }) < 0
		})}
}
