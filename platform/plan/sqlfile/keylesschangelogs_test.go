package sqlfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func jsonTable(t *testing.T, columns, format string, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "t.json")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("CREATE TABLE t (%s) WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = '%s');\n", columns, path, format)
}

func TestTheDeleteOfARowThatWasNeverInsertedIsADeadLetter(t *testing.T) {
	ddl := jsonTable(t, "id INT, amount INT", "debezium-json",
		`{"op":"c","after":{"id":1,"amount":10}}`, `{"op":"c","after":{"id":2,"amount":20}}`, `{"op":"d","before":{"id":99,"amount":10}}`,
		`{"op":"d","before":{"id":2,"amount":20}}`, `{"op":"c","after":{"id":3,"amount":5}}`)
	for settings, want := range map[string]struct {
		row  string
		dead int
	}{"": {"2, 15", 1}, "SET 'pipeline.check-retractions' = 'false';": {"1, 5", 0}} {
		got, err := run(t, settings+ddl+"SELECT COUNT(*), SUM(amount) FROM t")
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.rows, []string{want.row}) || len(got.dead) != want.dead {
			t.Errorf("%q: got the rows %q and the dead letters %q, want %v", settings, got.rows, got.dead, want)
		}
	}
}

func TestAnInvalidValueThatNoQueryReadsKeepsItsRow(t *testing.T) {
	ddl := jsonTable(t, "id INT, amount INT, age INT NOT NULL", "debezium-json",
		`{"op":"c","after":{"id":1,"amount":1,"age":"x"}}`, `{"op":"c","after":{"id":2,"amount":20,"age":2}}`, `{"op":"c","after":{"id":3,"amount":300,"age":"x"}}`,
		`{"op":"u","before":{"id":1,"amount":1,"age":"x"},"after":{"id":1,"amount":2,"age":1}}`,
		`{"op":"u","before":{"id":2,"amount":20,"age":2},"after":{"id":2,"amount":30,"age":"y"}}`,
		`{"op":"u","before":{"id":1,"amount":2,"age":1},"after":{"id":1,"amount":3,"age":1}}`,
		`{"op":"d","before":{"id":3,"amount":300,"age":"x"}}`,
		`{"op":"d","before":{"id":9,"amount":3,"age":"x"}}`, `{"op":"c","after":{"id":4,"amount":"x","age":4}}`)
	got, err := run(t, ddl+"SELECT COUNT(*), SUM(amount) FROM t")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.rows, []string{"2, 33"}) || len(got.dead) != 2 {
		t.Errorf("got the rows %q and the dead letters %q, want those of the last two records", got.rows, got.dead)
	}
}
