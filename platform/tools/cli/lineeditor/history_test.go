package lineeditor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestHistoryExtendsTheFileOfAnEarlierRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sql_history")
	if err := os.WriteFile(path, []byte("SELECT 'a\\n'\nFROM t;\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := OpenHistory(path)
	for _, entry := range []string{"SELECT 1 -- one\n+ 2;", "SELECT 1 -- one\n+ 2;", " ", "SELECT '\x01';", `\d`} {
		h.Add(entry)
	}
	want := []string{`SELECT 'a\n'`, "FROM t;", "SELECT 1 -- one\n+ 2;", `\d`}
	if got := OpenHistory(path).entries; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHistoryKeepsTheNewestEntries(t *testing.T) {
	path := filepath.Join(t.TempDir(), "weir", "sql_history")
	h := OpenHistory(path)
	for i := range maxHistory + 2 {
		h.Add(fmt.Sprintf("SELECT\n%d;", i))
	}
	if got := OpenHistory(path).entries; len(got) != maxHistory || got[0] != "SELECT\n2;" {
		t.Errorf("got %d entries, starting with %q", len(got), got[0])
	}
}
