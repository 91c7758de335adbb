package compat

import (
	"fmt"
	"strings"
	"testing"
)

// Release de01b096 ignored the primary key of an Iceberg table. Upserts would replace the history that it has written.
func TestAnIcebergSinkWithAKeyKeepsAppending(t *testing.T) {
	t.Parallel()
	const table = "history (k INT, n INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'iceberg', 'path' = '%s'%s);\n"
	dir := t.TempDir()
	script := func(options, condition string) string {
		return sqlHeader("history", 2) + topicTable("changes", "k INT, n INT") +
			"CREATE TABLE " + fmt.Sprintf(table, dir, ", 'commit_interval' = '0s'"+options) + "INSERT INTO history SELECT k, n FROM changes" + condition + ";\n"
	}
	s := newSite(t)
	var rows []string
	publish := func(n int) {
		rows = append(rows, fmt.Sprintf(`{"k":1,"n":%d}`, n))
		s.weir(lines(rows[len(rows)-1]), "topic", "publish", "changes", "--file", "-")
	}
	query := "CREATE TEMPORARY TABLE " + fmt.Sprintf(table, dir, "") + "SELECT * FROM history"
	s.serve(released(t, secondRelease).binary)
	s.weir("", "topic", "create", "changes", "--partitions", "1")
	s.weir(script("", ""), "pipeline", "apply", "-")
	publish(1)
	s.drained(&part{name: "history", stages: [3]stage{opened: {feeds: []feed{{topic: "changes"}}}}})
	s.stop()

	s.serve(today(t))
	s.weir("", "pipeline", "resume", "history")
	for i, edit := range [][]string{{" WHERE n > 0"}, {" WHERE n > -1"}, {" WHERE n > -1", "--replan"}, {" WHERE n > -2"}} {
		s.weir(script("", edit[0]), append([]string{"pipeline", "apply", "-"}, edit[1:]...)...)
		publish(i + 2)
		s.answers(query, rows...)
	}
	if _, err := s.try(strings.Replace(script("", " GROUP BY k"), "k, n FROM", "k, MAX(n) FROM", 1), "pipeline", "apply", "-"); err == nil || !strings.Contains(err.Error(), "write.upsert.enabled") {
		t.Errorf("an updating query: %v; want an error that names the option", err)
	}
	s.weir(script(", 'write.upsert.enabled' = 'true'", " WHERE n > -2"), "pipeline", "apply", "-", "--allow-dropped-state")
	publish(9)
	s.answers(query, `{"k":1,"n":9}`)
}

// Release de01b096 accepted these files. Today, they are invalid for a new pipeline.
func TestAPipelineWhoseFileIsNowRejectedCanBeOperated(t *testing.T) {
	t.Parallel()
	const yaml = "pipeline: %[1]s\nsources:\n  in: {topic: in, format: json, columns: \"k:int32\"%[2]s}\n" +
		"operators:\n  p: {kind: project, input: in, config: {%[3]s}}\nsinks:\n  out: {topic: %[1]s, input: p, format: json}\n"
	files := map[string]string{
		"options":   fmt.Sprintf(yaml, "options", ", options: {format: csv}", "columns: [k]"),
		"condition": fmt.Sprintf(yaml, "condition", "", "columns: [k], where: "),
		"explained": sqlHeader("explained", 1) + "CREATE TABLE src (k INT) WITH ('connector' = 'topic', 'topic' = 'in', 'format' = 'json');\n" +
			topicTable("explained", "k INT") + "EXPLAIN INSERT INTO explained SELECT k FROM src;\n",
	}
	s := newSite(t)
	s.serve(released(t, secondRelease).binary)
	s.weir("", "topic", "create", "in", "--partitions", "2")
	for name, file := range files {
		s.weir("", "topic", "create", name, "--partitions", "1")
		s.weir(file, "pipeline", "apply", "-")
	}
	s.stop()

	s.serve(today(t))
	for name, file := range files {
		s.unchanged(&part{name: name, file: file})
		s.weir("", "pipeline", "rescale", name, "--parallelism", "2")
		s.weir("", "pipeline", "rollback", name, "1")
		if _, err := s.try(file+"\n\n", "pipeline", "apply", "-"); err == nil {
			t.Errorf("%s: the invalid file is accepted after an edit", name)
		}
	}
	s.weir(lines(`{"k":1}`), "topic", "publish", "in", "--file", "-")
	for name := range files {
		s.holds(name, []string{`{"k":1}`})
	}
}
