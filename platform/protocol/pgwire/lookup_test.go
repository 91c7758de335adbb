package pgwire_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// Lookups by key bypass the planner. The reference is the same query with a condition that makes it a scan.
func TestLookupsEqualScans(t *testing.T) {
	s := startWeir(t)
	const columns = "MAX(b) AS b, MAX(d) AS d, MAX(f) / 0 AS f, MAX(r) AS r, MAX(s) AS s, MAX(`day`) AS `day`, MAX(ts) AS ts, MAX(`at`) AS `at`"
	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL()).ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{File: "SET 'pipeline.name' = 'keyed';" +
		"CREATE TABLE t (" + weirColumns + ") WITH ('connector' = 'topic', 'topic' = 'samples', 'format' = 'json');" +
		"CREATE MATERIALIZED VIEW by_k AS SELECT k, " + columns + " FROM t GROUP BY k; CREATE MATERIALIZED VIEW by_gn AS SELECT n, COUNT(*) AS c, g FROM t GROUP BY g, n;"}))
	check(t, err)
	conn := dial(t, weirURL(s))
	for deadline := time.Now().Add(5 * time.Minute); run(t.Context(), conn, "SELECT sum(c) FROM by_gn").String() != fmt.Sprint(len(samples)); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the views are not filled")
		}
	}
	check(t, run(t.Context(), conn, "SET TIME ZONE 'Europe/Oslo'").Err)
	describe := func(r *pgconn.Result) string {
		if pg := (*pgconn.PgError)(nil); r.Err != nil {
			if errors.As(r.Err, &pg) {
				return "error " + pg.Code
			}
			t.Fatal(r.Err)
		}
		rows := strings.Split(result{r}.String(), "; ")
		slices.Sort(rows)
		return fmt.Sprintf("%v %q", r.FieldDescriptions, rows)
	}
	for _, c := range []struct {
		sql, parameters string
		oid             uint32
		rows            int // -1 for an error
	}{
		{"SELECT * FROM by_k WHERE %s k = $1", "a", 0, 1},
		{"SELECT * FROM by_k WHERE %s k = $1", "a'", pgtype.TextOID, 0},
		{"SELECT * FROM by_k WHERE %s k IN ('b', 'c', 'e', 'c', 'z')", "", 0, 3},
		{`SELECT "x"."ts" AS "When", x.d AS Amount FROM public.by_k x WHERE %s $1::text = x.k LIMIT 1`, "d", 0, 1},
		{"SELECT k FROM by_k WHERE %s k = 'a' LIMIT $1", "1", 0, 1},
		{"SELECT k, k FROM by_k WHERE %s k = 'a'", "", 0, 1},
		{"SELECT k AS d, d AS k FROM by_k WHERE %s k = 'a'", "", 0, 1},
		{"SELECT k FROM by_k WHERE %s k = 'a' LIMIT 0", "", 0, 0},
		{"SELECT k FROM by_k WHERE %s k = 'a' AND k = 'b'", "", 0, 0},
		{"SELECT k FROM by_k WHERE %s k = 'a' AND b = 1", "", 0, 0},
		{"SELECT k FROM by_k WHERE %s k = NULL", "", 0, 0},
		{"SELECT k FROM by_k WHERE %s k = ANY($1)", "{a,NULL,f}", 0, 2},
		{"SELECT k FROM by_k x WHERE %s by_k.k = 'a'", "", 0, -1},
		{"SELECT * FROM by_gn WHERE %s g = 'x' AND n = $1", "-7", 0, 1},
		{"SELECT * FROM by_gn WHERE %s g = 'y' AND n = $1", "2000000000", pgtype.Int8OID, 1},
		{"SELECT * FROM by_gn WHERE %s g = 'x' AND n = $1", " 02", 0, 1},
		{"SELECT * FROM by_gn WHERE %s g = 'x' AND n = $1", "1.0", pgtype.NumericOID, 1},
		{"SELECT * FROM by_gn WHERE %s g = 'x' AND n = 4294967297", "", 0, 0},
		{"SELECT * FROM by_gn WHERE %s g = 'x' AND n = $1", "one", 0, -1},
		{"SELECT * FROM by_gn WHERE %s g = 'y' AND n = $1", "2000000000", pgtype.Int2OID, -1},
		{"SELECT * FROM by_gn WHERE %s (g = 'x' AND n IN (1, 2) OR n = 2000000000 AND g = 'y')", "", 0, 3},
	} {
		var values [][]byte
		var oids []uint32
		if c.parameters != "" {
			values, oids = [][]byte{[]byte(c.parameters)}, []uint32{c.oid}
		}
		for _, format := range []int16{pgtype.TextFormatCode, pgtype.BinaryFormatCode} {
			got := conn.ExecParams(t.Context(), fmt.Sprintf(c.sql, ""), values, oids, nil, []int16{format}).Read()
			scan := strings.Replace(fmt.Sprintf(c.sql, "random() < 0 OR ("), " LIMIT", ") LIMIT", 1)
			if !strings.Contains(scan, "LIMIT") {
				scan += ")"
			}
			want := conn.ExecParams(t.Context(), scan, values, oids, nil, []int16{format}).Read()
			if describe(got) != describe(want) || (got.Err != nil) != (c.rows < 0) || len(got.Rows) != max(c.rows, 0) {
				t.Errorf("%s with %q: got %s (%v), want %d rows: %s (%v)", c.sql, c.parameters, describe(got), got.Err, c.rows, describe(want), want.Err)
			}
		}
	}
}
