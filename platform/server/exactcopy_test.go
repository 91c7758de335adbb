package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestACopyBetweenCatalogTablesIsExact(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t)
	const columns = "id INT PRIMARY KEY, n NUMERIC, d DATE, ts TIMESTAMPTZ[], s TEXT"
	source, copied := db.Table(t, columns), db.Table(t, columns)
	change := func(sql string) {
		db.Exec(t, fmt.Sprintf(sql, source))
		rows := func(table string) []string { return db.Rows(t, "SELECT md5(r::text) FROM "+table+" r ORDER BY id") }
		eventually(t, "the copy equals its source", func() bool { return slices.Equal(rows(copied), rows(source)) })
	}
	_, options, _ := strings.Cut(e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, source), ", ")
	options, _, _ = strings.Cut(options, ", 'table'")
	script := fmt.Sprintf("CREATE CATALOG c WITH ('type' = 'postgres', %s); INSERT INTO c.public.%s SELECT * FROM c.public.%s", options, copied, source)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + script}, nil)
	change("INSERT INTO %s VALUES (1, 1 / 3.0, 'infinity', '{-infinity}', repeat('abc', 1000000)), (2, 'NaN', '0044-03-15 BC', NULL, '')")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + script}, nil)
	change("UPDATE %s SET n = 4e-19")
}
