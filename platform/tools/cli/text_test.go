package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTextOfOtherEditorsIsRead(t *testing.T) {
	for name, c := range map[string]struct{ stored, want string }{
		"UTF-8":                        {"a: ü", "a: ü"},
		"UTF-16, little-endian":        {"\xff\xfea\x00:\x00 \x00\xfc\x00", "a: ü"},
		"UTF-16, big-endian":           {"\xfe\xff\x00a\x00:\x00 \x00\xfc", "a: ü"},
		"a character beyond 16 bits":   {"\xff\xfe\x3d\xd8\x00\xde", "\U0001F600"},
		"Latin-1, of which none knows": {"a: \xfc", ""},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "pipeline.yaml")
			if err := os.WriteFile(path, []byte(c.stored), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := (&app{}).readText(path, 1<<10)
			if string(got) != c.want || (err == nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), "UTF-8") {
				t.Errorf("%q, %v; want %q", got, err, c.want)
			}
		})
	}
}
