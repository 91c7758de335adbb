package cli

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// readText is readFile for what is text: UTF-8, or UTF-16 with its mark, as the > of
// PowerShell writes it.
func (a *app) readText(path string, limit int64) ([]byte, error) {
	data, err := a.readFile(path, limit)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) {
		return nil, fail(ExitRefused, fmt.Errorf("%s is a JAR or ZIP archive, but Weir does not run Flink jobs from JARs", path), "use a SQL script, a pipeline file or a WebAssembly module")
	}
	data = asUTF8(data)
	if !utf8.Valid(data) {
		return nil, fail(ExitRefused, fmt.Errorf("%s is not valid UTF-8", path), "save the file with UTF-8 encoding")
	}
	return data, nil
}

// asUTF8 converts text that begins with the mark of UTF-16.
func asUTF8(text []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(text, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(text, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	default:
		return text
	}
	var units []uint16
	for text = text[2:]; len(text) >= 2; text = text[2:] {
		units = append(units, order.Uint16(text))
	}
	return []byte(string(utf16.Decode(units)))
}
