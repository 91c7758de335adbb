package local

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// runScript returns the rows that a script prints, "dead letter" for each dead letter, and its error.
func runScript(t *testing.T, script string, inputs map[string]Input) (out []string) {
	t.Helper()
	err := Run(t.Context(), Options{Pipeline: pipeline(t, script), Inputs: inputs, WriteFiles: true, Write: func(sink string, line []byte) error {
		if sink == "" {
			line = []byte("dead letter")
		}
		out = append(out, string(line))
		return nil
	}})
	if err != nil {
		out = append(out, err.Error())
	}
	return out
}

func TestFilesAreReadAsEditorsSaveThem(t *testing.T) {
	const (
		orders, order, row = "id INT, due DATE", "id,due\n1,2026-03-04\n", `{"id":1,"due":"2026-03-04"}`
		csv                = "'format' = 'csv'"
	)
	for _, c := range []struct{ columns, options, text, want, failure string }{
		{orders, csv, "Orders,\n,\n" + order, row, ""},
		{orders, csv, "Due,March\n\"two\nlines\"\nThe \"final\" one\n" + order, row, ""},
		{orders, csv, strings.Repeat("# a, b, c\r\n", 60) + "Due;ID\r\n4 Mar 2026;1\r\n", row, ""},
		{orders, csv, order + "\ufeff" + order, row + row, ""},
		{orders, csv, "2,2026-01-01\n" + order, "", "the header is on line 2"},
		{"a STRING, b STRING", csv, "Title,\nb,a\nx,y\nb,a\n", `{"a":"y","b":"x"}`, ""},
		{"region STRING, y2023 INT, y2024 INT", csv, "region,2023,2024\nN,1,2\n", `{"region":"N","y2023":1,"y2024":2}`, ""},
		{"region STRING, a INT, b INT", csv, "region,2023,2024\nN,1,2\n", "", "set header"},
		{orders, "'format' = 'json'", `{"id":1,"due":"March 4th, 2026"}`, row, ""},
		{orders, "'format' = 'debezium-json', 'date_order' = 'dmy'", `{"op":"c","after":{"id":1,"due":"4.3.2026"}}`, row, ""},
		{"a DECIMAL(9, 1), b DOUBLE, c DOUBLE", "'format' = 'json', 'decimal_separator' = ','", `{"a":"1.234,5","b":"1.234","c":1.234}`, `{"a":1234.5,"b":1234,"c":1.234}`, ""},
		{orders, "'format' = 'debezium-json'", `{"op":"c","after":{"id":1,"due":"4 Mar 2026"}}`, row, ""},
		{"d DOUBLE", csv, "d\nNaN\n", `{"d":"NaN"}`, ""},
		{orders, csv, "id,due\n", "", ""},
		{orders, csv, "id,due\n1,03/04/2026\n", "", "every record of source o was rejected"},
		{"s STRING, n AS CAST(s AS INT)", csv, "s\nx\ny\n", "", "every input row was rejected"},
	} {
		path := filepath.Join(t.TempDir(), "in")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		script := fmt.Sprintf("CREATE TABLE o (%s) WITH ('connector' = 'file', 'path' = '%s', %s); SELECT * FROM o", c.columns, path, c.options)
		for _, inputs := range []map[string]Input{nil, {"o": lines(c.text)}} {
			if got := strings.Join(runScript(t, script, inputs), ""); c.failure == "" && got != c.want || !strings.Contains(got, c.failure) {
				t.Errorf("%q with %d inputs: got %s, want %s", c.text, len(inputs), got, c.want+c.failure)
			}
		}
	}
}

func TestWatermarkLinesAdvanceEventTimeInARun(t *testing.T) {
	got := runScript(t, `SET 'execution.runtime-mode' = 'streaming';
CREATE TABLE s (at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at) WITH ('connector' = 'topic', 'topic' = 's', 'format' = 'json');
SELECT COUNT(*) AS n FROM TABLE(TUMBLE(TABLE s, DESCRIPTOR(at), INTERVAL '1' HOUR)) GROUP BY window_start, window_end`,
		map[string]Input{"s": lines(`{"@watermark":"2026-01-01T01:00:00Z"}
{"at":"2026-01-01T00:30:00Z"}
{"at":"2026-01-01T01:30:00Z"}
{"at":"2026-01-01T01:40:00Z"}
{ "@watermark": "2026-01-01T02:00:00Z" }
{"@watermark":"2026-01-01T00:00:00Z"}
{"at":"2026-01-01T01:50:00Z"}
{"at":"2026-01-01T02:30:00Z"}`)})
	if want := `{"n":2}{"n":1}`; strings.Join(got, "") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARetractionOfAnErrorIsNotADeadLetter(t *testing.T) {
	const script = `SET 'execution.runtime-mode' = 'streaming';
CREATE TABLE s (n INT) WITH ('connector' = 'topic', 'topic' = 's', 'format' = 'changelog-json'); SELECT 6 / n AS q FROM s`
	const insert, retract = `{"op":"+I","data":{"n":0}}`, `{"op":"-D","data":{"n":0}}`
	if got := runScript(t, script, map[string]Input{"s": lines(insert + "\n" + retract)}); len(got) > 0 {
		t.Errorf("the run printed %q", got)
	}
	var steps []Step
	for i, want := range []int{1, 1, 2} { // the second retraction closes nothing
		steps = append(steps, Step{Record: []byte([]string{insert, retract, retract}[i])})
		letters := 0
		if err := Test(t.Context(), TestOptions{Pipeline: pipeline(t, script), Steps: steps, Emit: func(Row) { letters++ }}); err != nil || letters != want {
			t.Errorf("%d steps: got %d dead letters (%v), want %d", len(steps), letters, err, want)
		}
	}
}
