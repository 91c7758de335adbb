package all

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

// Rows without a header are read with the configured field names, even if only some fields are selected.
func TestCSVFieldsCanBeNamed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "x.csv")
	if err := os.WriteFile(file, []byte("a;1;x\nb;2;y\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	columns := schema.MustParse("`the \"n\"`:int32,s:utf8")
	options, err := json.Marshal(map[string]any{"path": file, "header": "no", "delimiter": ";", "fields": `s;the "n";more`})
	if err != nil {
		t.Fatal(err)
	}
	src, err := OpenSource(t.Context(), Environment{}, "file", options, columns)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := readAll(t, src, columns), []string{`[1,"a"]`, `[2,"b"]`}; !slices.Equal(got, want) {
		t.Errorf("have %v, want %v", got, want)
	}
}
