package functions

import (
	"bytes"
	"encoding/base64"
	"unicode/utf8"
)

// ValueText returns the start of a value of some size for people: text as it is, and other bytes in base64.
func ValueText(start []byte, size int) string {
	text, suffix := start, ""
	if len(start) < size {
		for suffix = "…"; len(start)-len(text) < utf8.UTFMax-1 && !utf8.Valid(text); {
			text = text[:len(text)-1]
		}
	}
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		return string(text) + suffix
	}
	return "base64:" + base64.StdEncoding.EncodeToString(start) + suffix
}
