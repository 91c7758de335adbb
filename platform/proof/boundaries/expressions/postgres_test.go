package expressions

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var seeds = flag.Int("seeds", 1, "the number of tables that are compared with PostgreSQL")

func TestMain(m *testing.M) {
	code := m.Run()
	postgrestest.Stop()
	os.Exit(code)
}

// constantRows is the number of rows whose values are also used as constants, which selects other kernels and folding.
const constantRows = 12

func TestAgainstPostgres(t *testing.T) {
	if testseed.Size(0, 1) == 0 && *seeds == 1 {
		t.Skip("the quick suite does not start PostgreSQL for this test")
	}
	address := postgrestest.Shared(t).Address()
	conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable&TimeZone=UTC", postgrestest.Admin, postgrestest.Password, address, postgrestest.Database))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	for i := 0; i < *seeds && !t.Failed(); i++ {
		pg := postgres{conn, newTable(sample.New(testseed.Next(t)), 300, containsNUL)}
		if err := pg.load(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, e := range readExpressions(t) {
			if e.notInPostgres != "" {
				continue
			}
			if err := pg.compare(t.Context(), e); err != nil {
				t.Errorf("%s: %v", e.sql, err)
			}
		}
	}
}

// postgres is a connection with a copy of a table.
type postgres struct {
	conn *pgconn.PgConn
	*table
}

func (pg postgres) load(ctx context.Context) error {
	var columns, rows []string
	for _, c := range pg.columns {
		columns = append(columns, c.name+" "+sample.PostgresType(c.typ))
	}
	for id, row := range pg.rows {
		values := fmt.Sprint(id)
		for i, v := range row {
			if v == nil {
				values += ", NULL"
			} else {
				values += ", '" + strings.ReplaceAll(sample.PostgresText(pg.columns[i].typ, v), "'", "''") + "'"
			}
		}
		rows = append(rows, "("+values+")")
	}
	return pg.conn.Exec(ctx, fmt.Sprintf("DROP TABLE IF EXISTS t; CREATE TABLE t (id int, %s); INSERT INTO t VALUES %s", strings.Join(columns, ", "), strings.Join(rows, ", "))).Close()
}

// results returns the values of the rows that satisfy the expression's condition and have no error in PostgreSQL.
func (pg postgres) results(ctx context.Context, e expression, t model.Type) (map[int]model.Value, error) {
	var names, parameters []string
	for _, c := range pg.columns {
		if slices.Contains(words(e.postgres+" "+e.postgresIf), c.name) {
			names, parameters = append(names, c.name), append(parameters, c.name+" "+sample.PostgresType(c.typ))
		}
	}
	value := "(" + e.postgres + ")"
	if t.Is(model.Array) {
		value = "to_json(" + value + "::text[])"
	}
	responses, err := pg.conn.Exec(ctx, fmt.Sprintf(`CREATE FUNCTION pg_temp.result(%s) RETURNS text LANGUAGE plpgsql AS $body$ BEGIN
			IF NOT (%s) THEN RETURN '!'; END IF;
			RETURN '=' || %s::text;
		EXCEPTION WHEN data_exception THEN RETURN '!'; END $body$;
		SELECT pg_temp.result(%s) FROM t ORDER BY id; DROP FUNCTION pg_temp.result`,
		strings.Join(parameters, ", "), e.postgresIf, value, strings.Join(names, ", "))).ReadAll()
	if err != nil {
		return nil, err
	}
	values := map[int]model.Value{}
	for id, row := range responses[1].Rows {
		if text, ok := strings.CutPrefix(string(row[0]), "="); ok {
			values[id] = fit(t, sample.ParsePostgres(t, text))
		} else if row[0] == nil {
			values[id] = nil
		}
		if _, outsideModel := values[id].(error); outsideModel && t.Is(model.Date, model.Timestamp, model.TimestampLTZ) {
			delete(values, id) // the year is not between 1 and 9999
		}
	}
	return values, nil
}

func (pg postgres) compare(ctx context.Context, e expression) error {
	n, err := scope{table: pg.table}.bind(e.sql)
	if err != nil {
		return err
	}
	got, err := pg.evaluate(n, pg.rows)
	if err != nil {
		return err
	}
	want, err := pg.results(ctx, e, modelType(n.Type))
	if err != nil {
		return err
	}
	compared := 0
	for id, row := range pg.rows {
		v, defined := want[id]
		if !defined {
			continue
		}
		if !e.agree(got[id], v) {
			return fmt.Errorf("got %.100s, but PostgreSQL returns %.100s for%s", model.Text(got[id]), model.Text(v), pg.describe(e.sql, row))
		}
		if v == nil {
			continue
		}
		if compared++; compared <= constantRows {
			if err := pg.compareConstants(e, row, n.Type.Plain(), v); err != nil {
				return err
			}
		}
	}
	if compared == 0 {
		return errors.New("no value was compared")
	}
	return nil
}

// compareConstants evaluates an expression with the values of a row as constants, unless that changes its type.
func (tb *table) compareConstants(e expression, row model.Row, resultType string, want model.Value) error {
	n, err := scope{table: tb, constants: row}.bind(e.sql)
	if err != nil || n.Type.Plain() != resultType {
		return err
	}
	got, err := tb.evaluate(n, []model.Row{row})
	if err == nil && !e.agree(got[0], want) {
		err = fmt.Errorf("got %.100s, want %.100s for the constants%s", model.Text(got[0]), model.Text(want), tb.describe(e.sql, row))
	}
	return err
}

// agree reports whether two results are equal in SQL, where zero has no sign.
func (e expression) agree(a, b model.Value) bool {
	return model.Key(a) == model.Key(b) || e.approximate && approximately(a, b)
}
