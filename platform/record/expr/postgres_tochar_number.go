package expr

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// numberPattern is a pattern of to_char for numbers.
type numberPattern struct {
	compact                         bool // FM: no padding
	prefix, whole, fraction, suffix string
}

var (
	numberPatternSyntax = lazyregexp.New(`^(FM|fm)?([\p{Sc} ]*)([09](?:[,G]?[09])*)(?:[.D]([09]+))?([\p{Sc} %]*)$`)

	errFloatDigits = errors.New("to_char cannot print this floating-point number with the digits of the pattern; cast it to numeric")
)

func parseNumberPattern(pattern string) (numberPattern, error) {
	if len(pattern) > maxPatternBytes {
		return numberPattern{}, errPatternLength
	}
	m := numberPatternSyntax.FindStringSubmatch(pattern)
	if m == nil {
		return numberPattern{}, fmt.Errorf("the number pattern %q is not supported; use FM, 9, 0, commas and a decimal point, as in FM9,990.00", clipped(pattern))
	}
	return numberPattern{m[1] != "", m[2], strings.ReplaceAll(m[3], "G", ","), m[4], m[5]}, nil
}

func formatPgNumber(t sqltype.Type, v *Constant, pattern string) (Constant, error) {
	p, err := parseNumberPattern(pattern)
	if err != nil {
		return Constant{}, err
	}
	scale := len(p.fraction)
	if !t.Kind.Approximate() {
		return Constant{Text: p.format(roundRational(rational(t, v), scale, true).FloatString(scale))}, nil
	}
	significant := 15
	if t.Kind == sqltype.Float {
		significant = 6
	}
	if !isFinite(v) || scale > 0 && len(strconv.FormatFloat(math.Abs(v.Real), 'f', 0, 64))+scale > significant {
		return Constant{}, errFloatDigits
	}
	return Constant{Text: p.format(strconv.FormatFloat(v.Real, 'f', scale, 64))}, nil
}

// format lays out a number that is already rounded to the scale of the pattern.
func (p *numberPattern) format(number string) string {
	number, negative := strings.CutPrefix(number, "-")
	whole, fraction, _ := strings.Cut(number, ".")
	places := strings.ReplaceAll(p.whole, ",", "")
	if len(whole) > len(places) {
		whole, fraction = strings.Repeat("#", len(places)), strings.Repeat("#", len(fraction))
	}
	if p.compact {
		fraction = fraction[:max(len(strings.TrimRight(fraction, "0")), strings.LastIndexByte(p.fraction, '0')+1)]
	}
	if zero := strings.IndexByte(places, '0'); zero >= 0 {
		whole = strings.Repeat("0", max(0, len(places)-zero-len(whole))) + whole
	} else if whole == "0" && fraction != "" {
		whole = ""
	}
	out := []byte(strings.Repeat(" ", 1+len(p.whole))) // with a place for the sign
	at := len(p.whole)
	for ; whole != ""; at-- {
		if out[at] = p.whole[at-1]; out[at] != ',' {
			out[at], whole = whole[len(whole)-1], whole[:len(whole)-1]
		}
	}
	if negative {
		out[at] = '-'
	}
	if whole = string(out); p.compact {
		whole = strings.TrimLeft(whole, " ")
	}
	if p.fraction != "" {
		whole += "."
	}
	return p.prefix + whole + fraction + p.suffix
}
