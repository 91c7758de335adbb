package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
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
	s.weir("", "pipeline", "rescale", "history", "--parallelism", "1")
	publish(2)
	s.answers(query, rows...)
	edited := script("", " WHERE n > 0")
	if _, err := s.try(edited, "pipeline", "apply", "-"); err == nil {
		t.Error("an edit starts upserts without consent")
	}
	s.weir(strings.Replace(edited, ", PRIMARY KEY (k) NOT ENFORCED", "", 1), "pipeline", "apply", "-")
	publish(3)
	s.answers(query, rows...)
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
		if _, err := s.try(strings.Replace(file, "200 ms", "300 ms", 1)+"\n\n", "pipeline", "apply", "-"); err == nil {
			t.Errorf("%s: the invalid file is accepted after an edit", name)
		}
	}
	s.weir(lines(`{"k":1}`), "topic", "publish", "in", "--file", "-")
	for name := range files {
		s.holds(name, []string{`{"k":1}`})
	}
}

// partitionedTable is a table with the columns id and n. Its partitions contain the IDs below 10, below 20 and below 30.
type partitionedTable struct {
	connector, url, user, password, name string
	exec                                 func(testing.TB, string)
	dropPartition                        string // a format for the table's name and the partition's number
}

func TestADroppedPartitionStopsAnUpgradedCDCSource(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		db := postgrestest.Shared(t)
		db.Exec(t, "CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)")
		for i := range 3 {
			db.Exec(t, fmt.Sprintf("CREATE TABLE parted_%d PARTITION OF parted FOR VALUES FROM (%d) TO (%d)", i, 10*i, 10*i+10))
		}
		dropPartitions(t, partitionedTable{"postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, "parted", db.Exec, "DROP TABLE %s_%d"})
	})
	t.Run("mysql", func(t *testing.T) {
		db := mysqltest.Shared(t)
		db.Exec(t, `CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)
			(PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20), PARTITION p2 VALUES LESS THAN (30))`)
		dropPartitions(t, partitionedTable{"mysql-cdc", db.URL(), mysqltest.Admin, mysqltest.Password, "parted", db.Exec, "ALTER TABLE %s DROP PARTITION p%d"})
	})
}

// dropPartitions drops a partition under a pipeline that the second release has started.
func dropPartitions(t *testing.T, table partitionedTable) {
	script := func(name string) string {
		return sqlHeader(name, 1) + fmt.Sprintf(`CREATE TABLE parted (id INT, n INT, PRIMARY KEY (id) NOT ENFORCED)
WITH ('connector' = '%s', 'url' = '%s', 'username' = '%s', 'password' = '${secret:db}', 'table' = '%s');
CREATE MATERIALIZED VIEW %s AS SELECT SUM(n) AS total FROM parted;
`, table.connector, table.url, table.user, table.name, name)
	}
	s := newSite(t)
	total, id := 3, 20
	insert := func() {
		total, id = total+1, id+1
		table.exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, 1)", table.name, id))
		s.answers("SELECT * FROM upgraded", fmt.Sprintf(`{"total":%d}`, total))
	}
	table.exec(t, "INSERT INTO "+table.name+" VALUES (0, 1), (10, 1), (20, 1)")
	s.serve(released(t, secondRelease).binary)
	s.weir(table.password, "secret", "set", "db")
	s.weir(script("upgraded"), "pipeline", "apply", "-")
	insert()
	s.stop()
	s.serve(today(t))
	insert()
	table.exec(t, fmt.Sprintf(table.dropPartition, table.name, 0))
	s.state("upgraded", "failed")
}
