package pgwire_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// databases are connections to Weir and to PostgreSQL, which have the same table v.
type databases struct{ weir, postgres *pgconn.PgConn }

// compare fails the test if Weir returns anything but PostgreSQL's result or an error. It reports
// whether both returned a result. Weir may accept operators and functions that PostgreSQL lacks.
func (d databases) compare(t *testing.T, sql string, mayFail bool, parameters ...string) bool {
	t.Helper()
	got, want := run(t.Context(), d.weir, sql, parameters...), run(t.Context(), d.postgres, sql, parameters...)
	var failure *pgconn.PgError
	switch {
	case got.Err != nil && (!errors.As(got.Err, &failure) || failure.Code == "XX000" && want.Err == nil):
		t.Errorf("%s\n\tinternal error: %v", sql, got.Err)
	case got.Err != nil && (mayFail || want.Err != nil):
	case mayFail && errors.As(want.Err, &failure) && slices.Contains([]string{"42883", "42846", "42725", "42804"}, failure.Code):
	case got.Err != nil || want.Err != nil || !sameResult(got, want):
		t.Errorf("%s\n\tWeir:       %s %v\n\tPostgreSQL: %s %v", sql, got, typesOf(got), want, typesOf(want))
	default:
		return true
	}
	return false
}

func typesOf(r result) (oids []uint32) {
	for _, f := range r.FieldDescriptions {
		if oids = append(oids, f.DataTypeOID); f.DataTypeOID == pgtype.VarcharOID || f.DataTypeOID == pgtype.BPCharOID || f.DataTypeOID == pgtype.NameOID {
			oids[len(oids)-1] = pgtype.TextOID
		}
	}
	return oids
}

func sameResult(got, want result) bool {
	if len(want.Rows) == 0 {
		return len(got.Rows) == 0
	}
	types := typesOf(want)
	return slices.Equal(typesOf(got), types) && slices.EqualFunc(got.Rows, want.Rows, func(x, y [][]byte) bool {
		for i, oid := range types {
			if (x[i] == nil) != (y[i] == nil) || !bytes.Equal(x[i], y[i]) && !sameNumber(oid, string(x[i]), string(y[i])) {
				return false
			}
		}
		return true
	})
}

// sameNumber ignores trailing zeros of a numeric, the sign of zero, and the last digits of a computed
// double, which depend on the C library and on the order of additions.
func sameNumber(oid uint32, got, want string) bool {
	switch oid {
	case pgtype.NumericOID:
		x, okX := new(big.Rat).SetString(got)
		y, okY := new(big.Rat).SetString(want)
		return okX && okY && x.Cmp(y) == 0
	case pgtype.Float8OID:
		x, errX := strconv.ParseFloat(got, 64)
		y, errY := strconv.ParseFloat(want, 64)
		return errX == nil && errY == nil && (x != y || x == 0) && math.Abs(x-y) <= 1e-14*math.Abs(y)
	}
	return false
}

func postgresURL(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, postgrestest.Shared(t).Address(), postgrestest.Database)
}

func dialPostgres(t *testing.T) *pgconn.PgConn {
	t.Helper()
	return dial(t, postgresURL(t)+"&timezone=UTC")
}

func TestResultsMatchPostgreSQL(t *testing.T) {
	d := databases{postgres: dialPostgres(t), weir: dial(t, weirURL(startWeir(t)))}
	check(t, run(t.Context(), d.postgres, "CREATE TEMPORARY TABLE v ("+postgresColumns+")").Err)
	check(t, run(t.Context(), d.postgres, "INSERT INTO v SELECT * FROM json_populate_recordset(NULL::v, $1)", "["+strings.Join(samples, ",")+"]").Err)

	t.Run("queries", func(t *testing.T) {
		file, err := os.ReadFile("testdata/differential.sql")
		check(t, err)
		for line := range strings.Lines(string(file)) {
			if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "--") {
				continue
			}
			line, mayFail := strings.CutPrefix(line, "? ")
			parts := strings.Split(line, " -- ")
			if !strings.HasPrefix(line, "SELECT") && !strings.HasPrefix(line, "WITH") && !strings.HasPrefix(line, "SET") {
				parts[0] = "SELECT " + parts[0] + " FROM v ORDER BY k"
			}
			d.compare(t, parts[0], mayFail, parts[1:]...)
		}
	})
	t.Run("time functions", d.compareTimeFunctions)
	t.Run("number patterns", d.compareNumberPatterns)
	t.Run("comparisons that joins and subqueries imply", func(t *testing.T) {
		const values = "(VALUES (1, 'NaN'::%[1]s), (2, 'Infinity'), (3, '-Infinity'), (4, 0), (5, '-0'), (6, 1.5), (7, NULL))"
		for _, types := range [][2]string{{"float8", "float8"}, {"real", "float8"}, {"real", "real"}} {
			a, b := fmt.Sprintf(values, types[0])+" a (i, x)", fmt.Sprintf(values, types[1])+" b (j, x)"
			d.compare(t, "SELECT i, j FROM "+a+" JOIN "+b+" USING (x) ORDER BY i, j", false)
			conditions := []string{"(1, a.x) IN (SELECT 1, x FROM $)", "a.x IN (SELECT x FROM $)", "a.x NOT IN (SELECT x FROM $)"}
			for _, operator := range []string{"=", "<>", "<", "<=", ">", ">="} {
				conditions = append(conditions, "a.x "+operator+" ANY (SELECT x FROM $)", "a.x "+operator+" ALL (SELECT x FROM $)")
			}
			for _, condition := range conditions {
				condition = strings.Replace(condition, "$", b+" WHERE j = n", 1)
				from := " FROM " + a + ", (VALUES (1), (2), (4), (7)) c (n)"
				d.compare(t, "SELECT i, n, "+condition+from+" ORDER BY i, n", false)
				d.compare(t, "SELECT i, n"+from+" WHERE "+condition+" ORDER BY i, n", false)
			}
		}
	})
	t.Run("an array parameter keeps its declared type", func(t *testing.T) {
		for _, c := range []struct {
			condition, value string
			oid              uint32
		}{
			{"day = ANY($1)", "{2024-02-29 05:00}", pgtype.TimestampArrayOID},
			{"day >= ALL($1)", "{2024-02-29 05:00+02}", pgtype.TimestamptzArrayOID},
			{"n = ANY($1)", "{1,2.5}", pgtype.NumericArrayOID},
			{"n = ANY($1)", "{1,1.5}", pgtype.Float8ArrayOID},
			{"n = ANY($1)", "{1,5000000000}", pgtype.Int8ArrayOID},
			{"n = ANY($1::bigint[])", "{1,2,NULL}", pgtype.Int2ArrayOID},
			{"k = ANY($1)", "{a}", pgtype.TextArrayOID},
			{"'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid = ANY($1)", "{a0eebc999c0b4ef8bb6d6bb9bd380a11,NULL}", pgtype.UUIDArrayOID},
			{"$1::text", "a0eebc999c0b4ef8bb6d6bb9bd380a11", pgtype.UUIDOID},
			{"$1::float8, 1 / $1", "2", 0},
			{"n = $1, $1 <= '10'", "2", 0},
			{"coalesce(n, $1), $1 <= '10'", "2", 0},
		} {
			ask := func(conn *pgconn.PgConn) result {
				return result{conn.ExecParams(t.Context(), "SELECT "+c.condition+" FROM v ORDER BY k", [][]byte{[]byte(c.value)}, []uint32{c.oid}, nil, nil).Read()}
			}
			if got, want := ask(d.weir), ask(d.postgres); got.Err != nil || want.Err != nil || !sameResult(got, want) {
				t.Errorf("%s with %s: %s, want %s", c.condition, c.value, got, want)
			}
		}
	})
	t.Run("inferred parameter types", func(t *testing.T) {
		for _, line := range []string{
			"round(d, $1), substr(s, $2, $3) -- 1 -- 2 -- 3",
			"CASE WHEN $1 THEN $2 ELSE v.n END -- false -- 4",
			"CASE b WHEN $1 THEN 1.5 ELSE $2 END -- 0 -- 2.25",
			"CASE WHEN n BETWEEN $1 AND $2 THEN f WHEN ok AND $3 THEN NULL ELSE $4 END -- 0 -- 1 -- true -- 0.5",
			"($1 OR ok) AND NOT $2 AND ok -- false -- false",
			"(n, b) = ($1, $2) -- 2 -- -7",
			"(n, k) IN (($1, $2), ($3, $4)) -- 1 -- a -- 2 -- c",
		} {
			parts := strings.Split(line, " -- ")
			sql := "SELECT " + parts[0] + " FROM v ORDER BY k"
			want, err := d.postgres.Prepare(t.Context(), "", sql, nil)
			check(t, err)
			if got, err := d.weir.Prepare(t.Context(), "", sql, nil); err != nil || !slices.Equal(got.ParamOIDs, want.ParamOIDs) {
				t.Errorf("%s: got %+v, %v, want the types %v", sql, got, err, want.ParamOIDs)
			}
			d.compare(t, sql, false, parts[1:]...)
		}
	})
	t.Run("column names", func(t *testing.T) {
		for _, e := range []string{
			"1::double precision", "n::numeric(12, 1)", "(f + 1)::real::text", "1::numeric(3, 1)", "ARRAY[1]::int[]", "n::bigint + 1",
			"1 + n::bigint", "CAST(n AS text)", "CAST(f + 1 AS text)", "ts::timestamp with time zone", "rank() OVER (ORDER BY k)",
			"count(*) FILTER (WHERE ok)", "count(*) OVER () + 1", "DISTINCT ON (g) n + 1", "ts AT TIME ZONE 'UTC'",
			"percentile_cont(0.5) WITHIN GROUP (ORDER BY n)", "'{}'::json ->> k",
		} {
			got, want := run(t.Context(), d.weir, "SELECT "+e+" FROM v"), run(t.Context(), d.postgres, "SELECT "+e+" FROM v")
			check(t, errors.Join(got.Err, want.Err))
			if got, want := got.FieldDescriptions[0].Name, want.FieldDescriptions[0].Name; got != want {
				t.Errorf("%s is named %s, want %s", e, got, want)
			}
		}
	})
	t.Run("multidimensional parameter", func(t *testing.T) {
		grid, err := pgtype.NewMap().Encode(pgtype.Int4ArrayOID, pgtype.BinaryFormatCode, [][]int32{{1}, {2}}, nil)
		check(t, err)
		got := result{d.weir.ExecParams(t.Context(), "SELECT $1::int[]", [][]byte{grid}, nil, []int16{pgtype.BinaryFormatCode}, nil).Read()}
		if got.Err == nil || !strings.Contains(got.Err.Error(), "multidimensional") {
			t.Errorf("got %s, want a rejection", got)
		}
	})
	t.Run("combinations", func(t *testing.T) {
		all, equal := combinations(), 0
		for _, e := range all {
			if d.compare(t, "SELECT "+e, true) {
				equal++
			}
		}
		if equal < len(all)*2/3 {
			t.Errorf("only %d of %d expressions have a result", equal, len(all))
		}
	})
}

// combinations applies the numeric operators, functions and casts to values of every type.
func combinations() (out []string) {
	numbers := []string{"7", "(-2147483647)", "3::smallint", "9007199254740993", "(-2.5)", "0.003", "2.5::float8", "0.1::real", "NULL::int"}
	for _, x := range numbers {
		for _, y := range numbers {
			for _, form := range []string{"%s + %s, %[1]s - %[2]s", "%s * %s", "%s / %s", "%s %% %s", "%s < %s, %[1]s = %[2]s, greatest(%[1]s, %[2]s), coalesce(%[1]s, %[2]s), nullif(%[1]s, %[2]s)"} {
				out = append(out, fmt.Sprintf(form, x, y))
			}
		}
		for f := range strings.FieldsSeq("abs sign ceil floor round trunc sqrt ln log exp asin sin degrees") {
			out = append(out, f+"("+x+")")
		}
	}
	for _, x := range append(numbers, "'12'::text", "' 1.50 '::text", "true", "1e15::float8", "3.5::float8") {
		for to := range strings.FieldsSeq("smallint int bigint numeric numeric(5,1) real float8 text varchar(2) boolean") {
			out = append(out, x+"::"+to)
		}
	}
	return out
}

func TestTableNamesAcceptTheQualifiersOfTheConnection(t *testing.T) {
	conn := dial(t, weirURL(startWeir(t)))
	for _, name := range []string{"public.v", `"default".public.v`, "postgres.PUBLIC.v", "default_catalog.default_database.v"} {
		if got := run(t.Context(), conn, "SELECT count(*) FROM "+name); got.String() != strconv.Itoa(len(samples)) {
			t.Errorf("%s: got %s, want %d", name, got, len(samples))
		}
	}
}

func TestQueriesUseTheSecretsOfTheNamespace(t *testing.T) {
	reference, s := postgrestest.Shared(t), startWeir(t)
	table := reference.Table(t, "id int PRIMARY KEY")
	reference.Exec(t, "INSERT INTO "+table+" VALUES (7)")
	_, err := weirv1connect.NewSecretServiceClient(http.DefaultClient, s.URL()).SetSecret(t.Context(), connect.NewRequest(&weirv1.SetSecretRequest{Name: "db", Value: []byte(postgrestest.Password)}))
	check(t, err)
	define(t, s, fmt.Sprintf("CREATE TABLE remote (id INT) WITH ('connector' = 'postgres', 'url' = '%s', 'table' = '%s', 'username' = '%s', 'password' = '${secret:db}')", reference.URL(), table, postgrestest.Admin))
	if got := run(t.Context(), dial(t, weirURL(s)), "SELECT id FROM remote").String(); got != "7" {
		t.Errorf("got %s, want 7", got)
	}
}
