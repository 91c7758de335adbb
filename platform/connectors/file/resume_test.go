package file

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// appended opens the one file of a sink on what it holds, writes {"n":7,"s":"v7"}
// and gives the file.
func appended(t *testing.T, held string, cfg SinkConfig) (string, error) {
	t.Helper()
	cfg.Path, cfg.Guarantee = write(t, t.TempDir()+"/out", held), connector.AtLeastOnce
	w, err := sinkOf(t, cfg).Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		return "", err
	}
	writeRows(t, w, 7, 8)
	if err := errors.Join(w.Flush(t.Context()), w.Close()); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(cfg.Path)
	return string(got), err
}

func TestAFileKeepsWhatItHasWhenItsSinkStartsAgain(t *testing.T) {
	const row = `{"n":7,"s":"v7"}` + "\n"
	whole := func(line []byte) bool { return strings.HasSuffix(string(line), "}") }
	long := strings.Repeat("x", 3*tailBytes)
	for _, c := range []struct {
		name, held, want string
		cfg              SinkConfig
	}{
		{"nothing yet", "", "a,b\n" + row, SinkConfig{Header: "a,b"}},
		{"whole lines", "a,b\n1,2\n", "a,b\n1,2\n" + row, SinkConfig{Header: "a,b"}},
		{"half a line, as a killed process leaves it", "1\n2\n3", "1\n2\n" + row, SinkConfig{}},
		{"half a header", "a,", "a,b\n" + row, SinkConfig{Header: "a,b"}},
		{"a long half line", "1\n" + long, "1\n" + row, SinkConfig{}},
		{"a last line without its end, which an editor left out", "{}\n{}", "{}\n{}\n" + row, SinkConfig{Whole: whole}},
		{"half a line of JSON", "{}\n{\"a\":", "{}\n" + row, SinkConfig{Whole: whole}},
		{"half a row behind a line end in quotes", "1,\"a\nb\"\n2,\"c\nd", "1,\"a\nb\"\n" + row, SinkConfig{Quoted: true}},
		{"half a row that ends with a line end in quotes", "1,\"a\nb\"\n2,\"c\n", "1,\"a\nb\"\n" + row, SinkConfig{Quoted: true}},
		{"a whole row with line ends in quotes", "1,\"a\n\"\"b\"\"\n\"\n", "1,\"a\n\"\"b\"\"\n\"\n" + row, SinkConfig{Quoted: true}},
		{"quotes in what is no CSV", "5\"\n6", "5\"\n" + row, SinkConfig{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, err := appended(t, c.held, c.cfg); got != c.want || err != nil {
				t.Errorf("%v\ngot  %.200q\nwant %.200q", err, got, c.want)
			}
		})
	}
}

func TestRowsAreNotWrittenBelowTheNamesOfOtherColumns(t *testing.T) {
	_, err := appended(t, "a,b\n1,2\n", SinkConfig{Header: "a,b,c"})
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), `the file starts with "a,b" instead of the header "a,b,c"`) {
		t.Error(err)
	}
}

func TestAFileWithoutLinesIsLeftAlone(t *testing.T) {
	if _, err := appended(t, strings.Repeat("\x00", maxTailBytes+1), SinkConfig{}); !errors.Is(err, connector.ErrPermanent) {
		t.Error(err)
	}
}

// full is a disk that takes some bytes and no more, until there is room again.
type full struct {
	strings.Builder
	room int
}

func (f *full) Write(b []byte) (int, error) {
	if n := f.room; n < len(b) {
		f.room = 1 << 20
		f.Builder.Write(b[:n])
		return n, errors.New("no space left")
	}
	return f.Builder.Write(b)
}

func TestAWriteThatADiskTookInPartGoesOnWhereItStopped(t *testing.T) {
	disk := &full{room: 5}
	w := openWriter(t, sinkOf(t, SinkConfig{Path: Stdio, Guarantee: connector.AtLeastOnce, Stdout: disk}))
	writeRows(t, w, 0, 3)
	if err := w.Push(t.Context()); err == nil {
		t.Fatal("a full disk is no error")
	}
	if err := w.Push(t.Context()); err != nil || disk.String() != jsonLines(0, 3) {
		t.Errorf("%q %v", disk.String(), err)
	}
}
