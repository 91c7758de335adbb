package javaregexp

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	digit = between('0', '9')
	wordy = either(between('a', 'z'), between('A', 'Z'), digit, between('_', '_'))
	space = func(r rune) bool { return r == ' ' || r >= '\t' && r <= '\r' }
	blank = func(r rune) bool {
		return r == ' ' || r == '\t' || r == 0xa0 || r == 0x1680 || r == 0x180e || r >= 0x2000 && r <= 0x200a || r == 0x202f || r == 0x205f || r == 0x3000
	}
	letter = either(between('a', 'z'), between('A', 'Z'))
	punct  = func(r rune) bool { return r > ' ' && r < 0x7f && !letter(r) && !digit(r) }
)

// named are the classes that Java knows beside Unicode's.
var named = map[string]class{
	"Lower": between('a', 'z'), "Upper": between('A', 'Z'), "ASCII": between(0, 0x7f), "Alpha": letter, "Digit": digit, "Alnum": either(letter, digit),
	"Punct": punct, "Graph": between('!', '~'), "Print": between(' ', '~'), "Blank": either(between(' ', ' '), between('\t', '\t')), "Cntrl": either(between(0, 0x1f), between(0x7f, 0x7f)),
	"XDigit": either(digit, between('a', 'f'), between('A', 'F')), "Space": space,
	"IsAlphabetic": unicode.IsLetter, "IsLetter": unicode.IsLetter, "IsDigit": unicode.IsDigit, "IsUppercase": unicode.IsUpper, "IsLowercase": unicode.IsLower,
	"IsPunctuation": unicode.IsPunct, "IsWhite_Space": unicode.IsSpace,
	"javaLowerCase": unicode.IsLower, "javaUpperCase": unicode.IsUpper, "javaWhitespace": unicode.IsSpace, "javaLetter": unicode.IsLetter, "javaDigit": unicode.IsDigit,
}

func between(from, to rune) class { return func(r rune) bool { return r >= from && r <= to } }

func either(of ...class) class {
	return func(r rune) bool {
		for _, c := range of {
			if c(r) {
				return true
			}
		}
		return false
	}
}

func not(c class) class { return func(r rune) bool { return !c(r) } }

// escaped reads what stands behind a backslash and is a character, or a class of them.
func (p *parser) escaped() (of class, r rune, err error) {
	if p.rest == "" {
		return nil, 0, errors.New("trailing backslash")
	}
	switch r = p.next(); r {
	case 'd':
		return digit, unicode.MaxRune, nil
	case 'D':
		return not(digit), unicode.MaxRune, nil
	case 'w':
		return wordy, unicode.MaxRune, nil
	case 'W':
		return not(wordy), unicode.MaxRune, nil
	case 's':
		return space, unicode.MaxRune, nil
	case 'S':
		return not(space), unicode.MaxRune, nil
	case 'h':
		return blank, unicode.MaxRune, nil
	case 'H':
		return not(blank), unicode.MaxRune, nil
	case 'v':
		return either(between('\n', '\r'), endsLine), unicode.MaxRune, nil
	case 'V':
		return not(either(between('\n', '\r'), endsLine)), unicode.MaxRune, nil
	case 'p', 'P':
		of, err = p.property()
		if err == nil && r == 'P' {
			of = not(of)
		}
		return of, unicode.MaxRune, err
	case 't', 'n', 'r', 'f', 'a', 'e':
		r = map[rune]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f', 'a': 7, 'e': 27}[r]
	case 'x':
		if p.eat("{") {
			digits, rest, _ := strings.Cut(p.rest, "}")
			p.rest = digits + rest
			r, err = p.number(len(digits), 16)
		} else {
			r, err = p.number(2, 16)
		}
	case 'u':
		r, err = p.number(4, 16)
	case '0':
		n := 0
		for n < 3 && n < len(p.rest) && p.rest[n] >= '0' && p.rest[n] <= '7' {
			n++
		}
		r, err = p.number(n, 8)
	case 'c':
		r = p.next() ^ 64
	default:
		if r < utf8.RuneSelf && unicode.IsLetter(r) || digit(r) {
			return nil, 0, fmt.Errorf(`unknown escape sequence \%c`, r)
		}
	}
	return p.only(r), r, err
}

func (p *parser) number(digits, base int) (rune, error) {
	if digits > len(p.rest) {
		return 0, errors.New("incomplete character code")
	}
	v, err := strconv.ParseUint(p.rest[:digits], base, 32)
	if err != nil || v > unicode.MaxRune {
		return 0, fmt.Errorf("invalid character code %q", p.rest[:digits])
	}
	p.rest = p.rest[digits:]
	return rune(v), nil
}

// property reads the name behind \p.
func (p *parser) property() (class, error) {
	name := ""
	if p.eat("{") {
		var ok bool
		if name, p.rest, ok = strings.Cut(p.rest, "}"); !ok {
			return nil, errors.New("missing closing brace")
		}
	} else if p.rest != "" {
		name = string(p.next())
	}
	if c := named[name]; c != nil {
		return c, nil
	}
	plain := strings.TrimPrefix(strings.TrimPrefix(name, "Is"), "In")
	for _, tables := range []map[string]*unicode.RangeTable{unicode.Categories, unicode.Scripts} {
		if t := tables[plain]; t != nil {
			return func(r rune) bool { return unicode.Is(t, r) }, nil
		}
	}
	return nil, fmt.Errorf("unknown character class %q", name)
}

// set reads […], which may hold others, and && between two of which both have to hold.
func (p *parser) set() (class, error) {
	if p.depth++; p.depth > maxDepth {
		return nil, errors.New("character classes are nested too deeply")
	}
	defer func() { p.depth-- }()
	negative := p.eat("^")
	var both, parts []class
	for first := true; ; first = false {
		if p.rest == "" {
			return nil, errors.New("missing closing bracket")
		}
		if !first && p.eat("]") {
			break
		}
		if p.eat("&&") {
			if len(parts) > 0 {
				both, parts = append(both, either(parts...)), nil
			}
			continue
		}
		part, err := p.member()
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	last := either(parts...)
	of := func(r rune) bool {
		for _, c := range both {
			if !c(r) {
				return false
			}
		}
		return last(r)
	}
	if negative {
		return not(of), nil
	}
	return of, nil
}

// member is a character, a span of them, or a class in a set.
func (p *parser) member() (class, error) {
	from := p.next()
	of := p.only(from)
	switch from {
	case '[':
		return p.set()
	case '\\':
		var err error
		if of, from, err = p.escaped(); err != nil || from == unicode.MaxRune {
			return of, err
		}
	}
	if !strings.HasPrefix(p.rest, "-") || strings.HasPrefix(p.rest, "-]") || strings.HasPrefix(p.rest, "-[") || strings.HasPrefix(p.rest, "-&&") || p.rest == "-" {
		return of, nil
	}
	p.rest = p.rest[1:]
	to := p.next()
	if to == '\\' {
		var err error
		if _, to, err = p.escaped(); err != nil {
			return nil, err
		}
	}
	if to < from || to == unicode.MaxRune {
		return nil, fmt.Errorf("invalid character range %c-%c", from, to)
	}
	span := between(from, to)
	if p.flags.fold {
		return func(r rune) bool {
			return span(r) || r < utf8.RuneSelf && unicode.IsLetter(r) && span(r^0x20)
		}, nil
	}
	return span, nil
}

// joins tells whether a character is part of a word, of which \b is the edge.
func joins(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
