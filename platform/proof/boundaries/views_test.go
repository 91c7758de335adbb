package boundaries

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/tools/cli"
)

func throughView(read func(t *testing.T, view string, tb *table) []model.Row) transfer {
	return func(t *testing.T, _ sample.Generator, tb *table) outcome {
		view := uniqueName()
		out := runScript(t, view, inputTable(t, tb)+"CREATE MATERIALIZED VIEW "+view+" AS SELECT * FROM t;")
		if out.err == nil {
			out.rows = read(t, view, tb)
		}
		return out
	}
}

func queryView(t *testing.T, view string, tb *table) []model.Row {
	return query(t, tb.weir, "SELECT * FROM "+view)
}

// subscribeToView returns the first consistent state of a view that has rows.
func subscribeToView(t *testing.T, view string, tb *table) (rows []model.Row) {
	for events := request(t, "/v1/views/"+view+"/changes", nil); ; {
		var event struct {
			Changes    []struct{ Row json.RawMessage }
			Consistent bool
		}
		noError(t, events.Decode(&event))
		for _, c := range event.Changes {
			rows = append(rows, must(model.ParseJSON(tb.weir, c.Row)))
		}
		if event.Consistent && len(rows) > 0 {
			return rows
		}
	}
}

func followView(t *testing.T, view string, tb *table) (rows []model.Row) {
	follower, source := uniqueName(), endpoint{kind: "view", options: options{"view": view}}
	_, err := start(t, follower, source.createTable("t", append(tb.sqlColumns()[1:], "c0 BIGINT"))+"CREATE MATERIALIZED VIEW "+follower+" AS SELECT "+strings.Join(tb.schema().Names(), ", ")+" FROM t;")
	noError(t, err)
	for deadline := time.Now().Add(timeout); len(rows) < len(tb.rows) && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		rows = queryView(t, follower, tb)
	}
	return rows
}

// lookUpInView finds each row of a view by its key, through the lookup API or a query.
func lookUpInView(t *testing.T, g sample.Generator, tb *table) outcome {
	view, typ := uniqueName(), tb.weir[1]
	out := runScript(t, view, inputTable(t, tb)+"CREATE MATERIALIZED VIEW "+view+" AS SELECT MAX(c0) AS c0, c1 FROM t GROUP BY c1;")
	for i := 0; i < len(tb.rows) && out.err == nil; i++ {
		key := model.JSON(typ, tb.rows[i][1])
		if s, isString := tb.rows[i][1].(string); (isString || typ.Bits() > 0) && g.OneIn(2) {
			if isString {
				key = literal(s)
			}
			out.rows = append(out.rows, query(t, tb.weir, "SELECT c0, c1 FROM "+view+" WHERE c1 = "+key)...)
		} else {
			out.rows = append(out.rows, fetchRows(t, tb.weir, "/v1/views/"+view+"/rows?key="+url.QueryEscape("["+key+"]"), nil)...)
		}
	}
	return out
}

// nearKeys looks up keys that a conversion to the column's type would turn into the key of a row.
func nearKeys(t *testing.T, g sample.Generator) {
	for _, typ := range []model.Type{decimalType(9, 1+g.IntN(4)), model.Of(model.Int)} {
		tb, view := &table{weir: []model.Type{bigint, typ}, rows: []model.Row{{int64(0), g.Random(typ)}}}, uniqueName()
		noError(t, runScript(t, view, inputTable(t, tb)+"CREATE MATERIALIZED VIEW "+view+" AS SELECT MAX(c0) AS c0, c1 FROM t GROUP BY c1;").err)
		key := sample.Text(typ, tb.rows[0][1]) + map[bool]string{true: "1", false: ".1"}[typ.Is(model.Decimal)]
		response, err := http.Get(weir.Shared(t).URL() + "/v1/views/" + view + "/rows?key=" + key)
		noError(t, err)
		var found struct{ Rows []json.RawMessage }
		noError(t, json.NewDecoder(response.Body).Decode(&found))
		response.Body.Close()
		if len(found.Rows) > 0 || len(query(t, tb.weir, fmt.Sprintf("SELECT c0, c1 FROM %s WHERE c1 = %s", view, key))) > 0 {
			t.Errorf("the %s key %s finds the row %s", typ, key, model.Text(tb.rows[0]))
		}
	}
}

// shellOutput checks the numbers in the table that weir sql prints.
func shellOutput(t *testing.T, g sample.Generator) {
	tb := &table{nullable: true, sent: []model.Type{bigint, double, model.Of(model.Float), bigint, g.Type(model.Decimal)}}
	tb.weir = tb.sent
	tb.fill(g, boundary{})
	tb.rows = slices.DeleteFunc(tb.rows, func(row model.Row) bool { return isNegativeZero(double, row[tb.column[row[0].(int64)]]) })
	view := uniqueName()
	out := runScript(t, view, inputTable(t, tb)+"CREATE MATERIALIZED VIEW "+view+" AS SELECT * FROM t;")
	var printed strings.Builder
	env := cli.Env{Stdin: strings.NewReader(""), Stdout: &printed, Stderr: io.Discard, Getenv: func(string) string { return "" }}
	status := cli.Main(t.Context(), []string{"sql", "--server", weir.Shared(t).URL(), "-o", "table", "-e", "SELECT * FROM " + view}, env)
	for line := range strings.Lines(printed.String()) {
		if cells := strings.Fields(line); len(cells) == len(tb.weir) && unicode.IsDigit(rune(cells[0][0])) {
			out.rows = append(out.rows, mapSlice(cells, func(i int, cell string) model.Value {
				if cell == "NULL" {
					return nil
				}
				return sample.Parse(tb.weir[i], cell)
			}))
		}
	}
	out.expect(t, fmt.Sprint("exit status ", status, "\n", printed.String()), tb.rows, 0)
}
