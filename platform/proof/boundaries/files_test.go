package boundaries

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
)

// readFile reads a directory that contains a file, and sometimes an empty one.
func readFile(t *testing.T, g sample.Generator, tb *table, c codec, data []byte) outcome {
	dir := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(dir, "rows"), data, 0o600))
	if g.OneIn(4) {
		noError(t, os.WriteFile(filepath.Join(dir, sample.Pick(g, "empty", "zero")), nil, 0o600))
	}
	return endpoint{kind: "file", options: options{"path": dir + "/"}}.using(c).read(t, tb.schema(), untilEnd)
}

// saved returns a text in one of the forms that a file source detects.
func saved(g sample.Generator, text []byte) []byte {
	switch g.IntN(6) {
	case 0:
		return append([]byte("\ufeff"), text...)
	case 1:
		return must(unicode.UTF16(sample.Pick(g, unicode.LittleEndian, unicode.BigEndian), unicode.UseBOM).NewEncoder().Bytes(text))
	case 2:
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		w.Write(text)
		w.Close()
		return compressed.Bytes()
	}
	return text
}

func readJSONFile(t *testing.T, g sample.Generator, tb *table) outcome {
	c := jsonCodec(g, tb, false)
	records := c.encodeAll(tb)
	if g.OneIn(3) {
		records = mapSlice(records, func(_ int, record []byte) []byte {
			var indented bytes.Buffer
			noError(t, json.Indent(&indented, record, "", sample.Pick(g, "  ", "\t")))
			return indented.Bytes()
		})
	}
	text := bytes.Join(records, []byte(sample.Pick(g, "\n", "\r\n", "\n\n", " ", "")))
	if g.OneIn(3) {
		text = slices.Concat([]byte("["), bytes.Join(records, []byte(sample.Pick(g, ",", ",\n"))), []byte("]"))
	}
	return readFile(t, g, tb, c, saved(g, text))
}

func readCSVFile(t *testing.T, g sample.Generator, tb *table) outcome {
	c := csvCodec(g, tb, false)
	lines, delimiter, newline := c.encodeAll(tb), c.options.Delimiter, sample.Pick(g, "\n", "\r\n")
	if g.OneIn(2) {
		above := sample.Pick(g, "", "", newline, delimiter+newline)
		lines = append([][]byte{[]byte(above + sample.Pick(g, "c0", "C0", `"c0"`) + delimiter + "c1")}, lines...)
	}
	return readFile(t, g, tb, c, saved(g, append(bytes.Join(lines, []byte(newline)), sample.Pick(g, "", newline)...)))
}
