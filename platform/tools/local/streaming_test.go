package local

import (
	"context"
	"errors"
	"slices"
	"testing"
)

// firstLines runs a script until it ends or has written a number of lines.
func firstLines(t *testing.T, script string, n int) (lines []string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := Run(ctx, Options{Pipeline: pipeline(t, script), Write: func(_ string, line []byte) error {
		if len(lines) < n {
			lines = append(lines, string(line))
		}
		if len(lines) == n {
			cancel()
		}
		return nil
	}})
	if err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return lines
}

func TestAQueryOverAnUnboundedTableRunsInStreamingMode(t *testing.T) {
	got := firstLines(t, `CREATE TABLE pets (kind STRING) WITH ('connector' = 'faker', 'fields.kind.expression' = 'cat');
		SELECT DISTINCT kind FROM pets`, 1)
	if want := []string{`{"data":{"kind":"cat"},"op":"+I"}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestComputedColumnsOfALookupTableAreNullWithoutAMatch(t *testing.T) {
	got := firstLines(t, `CREATE TABLE rooms (id INT, label AS 'floor ' || CAST(storey AS STRING), storey INT, known AS TRUE, pt AS PROCTIME())
		WITH ('connector' = 'faker', 'fields.id.expression' = '0', 'fields.storey.expression' = '3');
		SELECT b.id, r.label, r.known FROM (VALUES (1), (CAST(NULL AS INT))) AS b (id)
		LEFT JOIN rooms FOR SYSTEM_TIME AS OF pt AS r ON b.id = r.id`, 3)
	slices.Sort(got)
	if want := []string{`{"id":1,"label":"floor 3","known":true}`, `{"id":null,"label":null,"known":null}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
