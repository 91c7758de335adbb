package boundaries

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// readFile reads a directory that contains a file, and sometimes an empty one. Sometimes the columns are inferred.
func readFile(t *testing.T, g sample.Generator, tb *table, c codec, data []byte) outcome {
	files := map[string][]byte{"rows": data}
	if g.OneIn(4) {
		files[sample.Pick(g, "empty", "zero")] = nil
	}
	e := directory(t, options{}, files).using(c)
	if formats.IsTable(c.format) && !tb.narrowed && g.OneIn(2) && c.options.Schema == "" {
		e, inferred := e.describe(t)
		return e.read(t, inferred, untilEnd)
	}
	return e.read(t, tb.schema(), untilEnd)
}

// saved returns a text in one of the forms that a file source detects.
func saved(g sample.Generator, text []byte) []byte {
	switch g.IntN(6) {
	case 0:
		text = append([]byte("\ufeff"), text...)
	case 1:
		if utf8.Valid(text) {
			text = must(unicode.UTF16(sample.Pick(g, unicode.LittleEndian, unicode.BigEndian), unicode.UseBOM).NewEncoder().Bytes(text))
		}
	}
	if !g.OneIn(5) {
		return text
	}
	var compressed bytes.Buffer
	useGzip, cut := g.OneIn(2), sample.Pick(g, 0, g.IntN(len(text)+1))
	for _, member := range [][]byte{text[:cut], text[cut:]} { // compressed files can be concatenated
		if useGzip {
			w := must(gzip.NewWriterLevel(&compressed, gzip.HuffmanOnly))
			w.Write(member)
			w.Close()
		} else {
			compressed.Write(zstdEncoder.EncodeAll(member, nil))
		}
	}
	return compressed.Bytes()
}

var zstdEncoder = must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)))

// directory returns the source of a new directory with some files, given as names and contents.
func directory(t *testing.T, o options, files map[string][]byte) endpoint {
	dir := t.TempDir()
	for name, data := range files {
		noError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	return endpoint{kind: "file", options: o}.with(options{"path": dir + "/"})
}

// throughPartitions stores the values in directory names.
func throughPartitions(t *testing.T, _ sample.Generator, tb *table) outcome {
	e := directory(t, options{"format": "json", "partition": "c1"}, nil)
	out := e.append(t, tb.schema(), tb.rows)
	tb.nullable = true
	read := e.with(options{"metadata.c1": "folder"}).read(t, tb.schema(), untilEnd)
	return outcome{rows: read.rows, rejected: append(out.rejected, read.rejected...), err: errors.Join(out.err, read.err)}
}

// textLines reads arbitrary lines from files with arbitrary names, with their metadata.
func textLines(t *testing.T, g sample.Generator) {
	files, want := map[string][]byte{}, []model.Row{}
	names := shuffled(g, "a", "A", "a b", "é", "%41", "[a]", "a*", "a\xff", "a\xfe", "c1=x", "a\nb", "-", "😀.txt")[:3]
	for _, name := range names {
		lines := mapSlice(make([]bool, 1+g.IntN(4)), func(int, bool) string {
			return "ab" + strings.ReplaceAll(g.Random(text).(string), "\n", "") + sample.Pick(g, "", "", strings.Repeat("50%\r", 20_000)) + "."
		})
		newline := sample.Pick(g, "\n", "\r\n")
		files[name] = saved(g, []byte(strings.Join(lines, newline)+newline))
		for _, line := range lines {
			want = append(want, model.Row{line, strings.ToValidUTF8(name, "\ufffd"), int64(len(files[name]))})
		}
	}
	e := directory(t, options{"format": "raw", "metadata.name": "file.name", "metadata.size": "file.size"}, files)
	if e.restarts = g.OneIn(2); g.OneIn(2) {
		e = e.with(options{"watch": "10 ms", "min_file_age": "0 s", "ordered_names": sample.Pick(g, "true", "false")})
	}
	e.read(t, schema.MustParse("line:utf8,name:utf8,size:int64"), len(want)).expect(t, fmt.Sprintf("%q %v", names, e.options), want, 0)
}

// foreignFiles checks that a file in an unsupported container is reported once, instead of being read as text.
func foreignFiles(t *testing.T, g sample.Generator) {
	magic := sample.Pick(g, "BZh91AY&SY", "\xfd7zXZ\x00", "\x04\x22\x4d\x18", "PK\x03\x04", "\xff\xfe\x00\x00", "\x00\x00\xfe\xff")
	o := options{"format": sample.Pick(g, "json", "csv", "raw")}
	content := magic + strings.Repeat("\n"+map[string]string{"json": `{"c0": "a"}`, "csv": "a", "raw": "a"}[o["format"]], 3)
	out := directory(t, o, map[string][]byte{"rows": []byte(content)}).read(t, schema.MustParse("c0:utf8"), untilEnd)
	if len(out.rows) > 0 || out.err == nil && len(out.rejected) != 1 {
		t.Errorf("%v: %q has the rows %v and the dead letters %q", o, content, out.rows, out.rejected)
	}
}

// truncatedFiles checks that the loss of a file's end is reported, and that the other files and rows are unchanged.
func truncatedFiles(t *testing.T, g sample.Generator) {
	o := sample.Pick(g, options{"format": "avro"}, options{"format": "parquet"}, options{"format": "json", "compression": "gzip"}, options{"format": "csv", "compression": "zstd"})
	tb, e := denseTable(g, "write "+o["format"], 2, 50), directory(t, o, nil)
	e.append(t, tb.schema(), tb.rows).expect(t, o, nil, 0)
	e.read(t, tb.schema(), untilEnd).expect(t, o, tb.rows, 0)
	data := readFiles(e.options["path"])[0]
	cut := data[:sample.Pick(g, len(data)-1-g.IntN(8), 5+g.IntN(len(data)-5))]
	if bytes.HasSuffix(cut, data[len(data)-16:]) { // an Avro file can end after any sync marker
		return
	}
	out := directory(t, o, map[string][]byte{"rows": cut}).read(t, tb.schema(), untilEnd)
	if out.err == nil && len(out.rejected) == 0 {
		t.Fatalf("%v: %d of %d bytes were read without an error", o, len(cut), len(data))
	}
	outcome{rows: out.rows}.expect(t, o, tb.rows[:len(out.rows)], 0)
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
