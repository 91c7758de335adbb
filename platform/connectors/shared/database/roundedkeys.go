package database

import (
	"bytes"
	"cmp"
	"errors"
	"math/big"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/connector"
)

// Keys that round alike would share one row, and the stored value does not show which of them wrote it. A sink therefore
// writes only the keys that its columns store unchanged.

// ExactKeysField is the option that rejects the other keys.
var ExactKeysField = connector.Field{Name: "exact_keys", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
	Automatic: func(s connector.Settings) bool { return s.Has("key") },
	Doc: "A row becomes a dead letter if a key column would round its value, would store it in another spelling, or already has it in another spelling. If false, keys that the column converts to one value share one row, " +
		"and so do the spellings of a case-insensitive key with at-least-once delivery or several tasks."}

// ErrRoundedKey is the reason for such a rejection.
var ErrRoundedKey = errors.New("and could then replace the row of another key; widen the column, or round the key in the query")

// Precision describes how a column rounds values.
type Precision struct {
	Column int // in the sink's schema
	// Scale is the number of digits after the point of a number or of a time's seconds. It is ignored if FloatBits is set.
	Scale     int
	FloatBits int // 32 or 64 for a floating-point column
	IsTime    bool
	IsDate    bool // the column drops the time of a string
}

// microsecondDigits is the scale of Weir's times.
const microsecondDigits = 6

// canRound reports whether the column can round a value of the type.
func (p Precision) canRound(t *schema.Type) bool {
	switch kind := t.Kind; {
	case kind.Nested(), kind == schema.Bool:
		return false
	case kind == schema.Utf8:
		return true
	case p.IsDate:
		return false
	case p.IsTime:
		return p.Scale < microsecondDigits
	case p.FloatBits > 0:
		return kind != schema.Float32 && (kind != schema.Float64 || p.FloatBits < 64)
	case kind == schema.Decimal:
		return p.Scale < t.Scale
	}
	return !t.Kind.Integer() || p.Scale < 0
}

var timeOfDay = lazyregexp.New(`[ T]\d+:[\d:.]+`)

// rounds reports whether the column would store another value. The database rejects a text that is not valid.
func (p Precision) rounds(text []byte) bool {
	text = bytes.TrimSpace(text)
	if p.IsDate {
		return bytes.IndexByte(text, ':') >= 0 && strings.ContainsAny(timeOfDay.FindString(string(text)), "123456789")
	}
	if colon := bytes.IndexByte(text, ':'); p.IsTime && colon >= 0 { // a date can contain points
		text = text[colon:]
	}
	if p.IsTime || p.FloatBits == 0 && p.Scale >= 0 && !bytes.ContainsAny(text, "eE") {
		_, fraction, _ := bytes.Cut(text, []byte("."))
		if end := bytes.IndexFunc(fraction, func(c rune) bool { return c < '0' || c > '9' }); end >= 0 {
			fraction = fraction[:end]
		}
		return len(bytes.TrimRight(fraction, "0")) > p.Scale
	}
	float, err := strconv.ParseFloat(string(text), cmp.Or(p.FloatBits, 64))
	if err != nil {
		return false
	}
	value, ok := new(big.Rat).SetString(string(text))
	if !ok {
		return false
	}
	if p.FloatBits > 0 { // no two shortest texts have the same float
		stored, _ := new(big.Rat).SetString(strconv.FormatFloat(float, 'g', -1, p.FloatBits))
		return stored.Cmp(value) != 0
	}
	unit, _ := new(big.Rat).SetString("1e" + strconv.Itoa(p.Scale))
	return !value.Mul(value, unit).IsInt()
}
