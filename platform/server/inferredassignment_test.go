package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestACopyToOtherInferredTypesKeepsValuesOrRejectsRows(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t)
	source := db.Table(t, "id INT PRIMARY KEY, deep TEXT[][], flat BIGINT[], n NUMERIC(30), f FLOAT8[], d NUMERIC(30, 1)[]")
	copied := db.Table(t, "id INT PRIMARY KEY, deep TEXT[], flat INT[][], n NUMERIC, f INT[], d BIGINT[]")
	db.Exec(t, "INSERT INTO "+source+` VALUES (1, '{{a},{b}}', '{-2147483648}', 1e19, '{2}', '{-3}'), (2, NULL, '{2147483648}', 0, NULL, NULL),
		(3, NULL, NULL, 1e20, NULL, NULL), (4, NULL, NULL, 0, '{1e30}', NULL), (5, NULL, NULL, 0, NULL, '{1e19}')`)
	_, options, _ := strings.Cut(e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, source), ", ")
	options, _, _ = strings.Cut(options, ", 'table'")
	const allowsRounding = "SET 'pipeline.allow-inexact' = 'true'; " // of f and d, whose elements become integers
	script := editingSettings + allowsRounding + fmt.Sprintf("CREATE CATALOG c WITH ('type' = 'postgres', %s); INSERT INTO c.public.%s SELECT * FROM c.public.%s", options, copied, source)
	awaitRows := func(want ...string) {
		eventually(t, fmt.Sprint("the copy contains ", want), func() bool {
			return slices.Equal(db.Rows(t, "SELECT concat_ws(' ', id, deep, flat, round(n), f, d) FROM "+copied), want)
		})
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilDeadLetters(4)
	awaitRows("1 {{a},{b}} {-2147483648} 10000000000000000000 {2} {-3}")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "*", "id + 1, deep, flat, n, f, d", 1), Backfill: true}, nil)
	awaitRows("2 {{a},{b}} {-2147483648} 10000000000000000000 {2} {-3}")
}
