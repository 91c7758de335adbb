package local

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHeaderDetectionUsesTheColumnsThatAQueryDoesNotRead(t *testing.T) {
	for first, want := range map[string]string{
		"Order No,Town,Total": "the header contains none of the columns",
		"Order No,city,Total": `[{"city":"Oslo"}]`,
		"1,city,2.50":         `[{"city":"city"}{"city":"Oslo"}]`,
	} {
		dir := t.TempDir()
		script := "CREATE TABLE e (id INT, city STRING, amount DECIMAL(9, 2)) WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '" +
			filepath.Join(dir, "e.csv") + "'); SELECT city FROM e"
		for name, text := range map[string]string{"e.csv": first + "\n2,Oslo,3.00\n", "q.sql": script} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := "["
		err := Run(t.Context(), Options{Pipeline: filepath.Join(dir, "q.sql"), Write: func(_ string, line []byte) error { got += string(line); return nil }})
		if got += "]"; err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", first, got, want)
		}
	}
}
