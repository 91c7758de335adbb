package file

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// hexPrefix marks a file name in a position as hexadecimal. No path contains it.
const hexPrefix = "\x00"

// escapeName returns a file name in a form that JSON preserves, even if the name is not valid UTF-8.
func escapeName(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return hexPrefix + hex.EncodeToString([]byte(name))
}

func unescapeName(stored string) string {
	if digits, escaped := strings.CutPrefix(stored, hexPrefix); escaped {
		if name, err := hex.DecodeString(digits); err == nil {
			return string(name)
		}
	}
	return stored
}

// withNames returns a copy of a position whose file names have been converted.
func (p lanePosition) withNames(convert func(string) string) lanePosition {
	open := p.Open
	p.After, p.Open = convert(p.After), nil
	for _, f := range open {
		f.Name = convert(f.Name)
		p.Open = append(p.Open, f)
	}
	return p
}
