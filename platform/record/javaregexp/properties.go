package javaregexp

import (
	_ "embed" // for blocks.txt
	"fmt"
	"strings"
	"sync"
	"unicode"
)

//go:embed blocks.txt
var blockList string

func in(tables ...*unicode.RangeTable) class {
	return func(r rune) bool { return unicode.In(r, tables...) }
}

var (
	alphabetic  = in(unicode.L, unicode.Nl, unicode.Other_Alphabetic)
	unicodeWord = either(alphabetic, in(unicode.M, unicode.Nd, unicode.Pc, unicode.Join_Control))
	graphic     = not(in(unicode.White_Space, unicode.Cc, unicode.Cs, unicode.Cn))
)

// unicodeClasses replace the ASCII classes of the same names under the flag U.
var unicodeClasses = map[string]class{
	"d": unicode.IsDigit, "w": unicodeWord, "s": unicode.IsSpace,
	"Lower": in(unicode.Ll, unicode.Other_Lowercase), "Upper": in(unicode.Lu, unicode.Other_Uppercase), "Alpha": alphabetic, "Digit": unicode.IsDigit,
	"Alnum": either(alphabetic, unicode.IsDigit), "Punct": unicode.IsPunct, "Space": unicode.IsSpace, "Cntrl": unicode.IsControl,
	"Blank": either(in(unicode.Zs), between('\t', '\t')), "XDigit": in(unicode.Nd, unicode.Hex_Digit), "Graph": graphic, "Print": either(graphic, in(unicode.Zs)),
}

var propertySpellings = strings.NewReplacer(" ", "", "-", "", "script=", "is", "sc=", "is", "general_category=", "is", "gc=", "is", "block=", "in", "blk=", "in", "_", "")

func propertyKey(name string) string { return propertySpellings.Replace(strings.ToLower(name)) }

// properties returns the Unicode categories, scripts, blocks and binary properties by their propertyKey.
var properties = sync.OnceValue(func() map[string]class {
	all := map[string]class{}
	for _, tables := range []map[string]*unicode.RangeTable{unicode.Properties, unicode.Categories, unicode.Scripts} {
		for name, t := range tables {
			for _, prefix := range []string{"", "is", "in"} {
				all[propertyKey(prefix+name)] = in(t)
			}
		}
	}
	for name, c := range unicodeClasses {
		if len(name) > 1 {
			all[propertyKey("is"+name)] = c
		}
	}
	for line := range strings.Lines(blockList) {
		var first, last rune
		var name string
		if _, err := fmt.Sscanf(line, "%x %x %s", &first, &last, &name); err == nil {
			all[propertyKey("in"+name)] = between(first, last)
		}
	}
	return all
})

// predefined returns an ASCII class, or its Unicode version under the flag U.
func (p *parser) predefined(name string, ascii class) class {
	if c := unicodeClasses[name]; c != nil && p.flags.unicode {
		return c
	}
	return ascii
}

// folded extends a class to the other cases of its characters under the flag i. As in package regexp, and unlike in Java,
// that does not require the flag u.
func (p *parser) folded(c class) class {
	if !p.flags.fold {
		return c
	}
	return func(r rune) bool {
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			if c(other) {
				return true
			}
		}
		return c(r)
	}
}
