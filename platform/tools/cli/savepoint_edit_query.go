package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/stateedit"
)

// binaryType matches the SQL names of the binary types.
var binaryType = lazyregexp.New(`^(BYTES|BINARY|VARBINARY)\b`)

// addServerRows adds the result of an ad hoc query to an edit.
func (a *app) addServerRows(ctx context.Context, c *clients, query string, edit *stateedit.Edit) error {
	s, err := c.queries.Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Namespace: a.namespace, Sql: query}))
	if err != nil {
		return a.refusedFile("query", []byte(query), err)
	}
	defer s.Close()
	var columns []string
	for s.Receive() {
		m := s.Msg()
		if m.GetRejectedRows() > 0 {
			return fmt.Errorf("the query skipped %s; first error: %s", many(m.GetRejectedRows(), "row"), m.GetReason())
		}
		if m.GetFollows() || slices.ContainsFunc(m.GetKinds(), func(kind byte) bool { return kind != 0 }) {
			return errors.New("the query must be bounded and return only inserts")
		}
		for _, c := range m.GetColumns() {
			columns = append(columns, c.GetName())
			edit.IsBinary[c.GetName()] = binaryType.MatchString(c.GetType())
		}
		for _, row := range m.GetRows() {
			var values []json.RawMessage
			if err := json.Unmarshal([]byte(row), &values); err != nil {
				return err
			}
			if err := edit.Add(columns, values); err != nil {
				return err
			}
		}
	}
	if err := s.Err(); err != nil {
		return a.refusedFile("query", []byte(query), err)
	}
	return nil
}

// addLocalRows runs a query like weir run, and adds its result to an edit.
func (a *app) addLocalRows(ctx context.Context, dir, query string, edit *stateedit.Edit) error {
	script := filepath.Join(dir, "query.sql")
	if err := os.WriteFile(script, []byte(query), 0o600); err != nil {
		return err
	}
	if parsed, problems := sqlfile.ParseOnce("", query, nil); len(problems) == 0 { // the run reports the problems
		for _, f := range parsed.Result {
			edit.IsBinary[f.Name] = f.Type.Kind.Blob()
		}
	}
	var columns []string
	var rejected error // returned without the context that the runtime adds
	add := func(line []byte) error {
		var row map[string]json.RawMessage
		if err := json.Unmarshal(line, &row); err != nil {
			return err
		}
		if columns == nil {
			columns = slices.Sorted(maps.Keys(row))
		}
		values := make([]json.RawMessage, len(columns))
		for i, name := range columns {
			if values[i] = row[name]; values[i] == nil {
				return fmt.Errorf("row %.200s has no column %s", line, name)
			}
		}
		return edit.Add(columns, values)
	}
	skip := func(line []byte) error {
		var letter struct{ Reason string }
		return errors.Join(json.Unmarshal(line, &letter), fmt.Errorf("the query skipped a row: %s", letter.Reason))
	}
	err := a.env.Local.RunBounded(ctx, RunOptions{Pipeline: script, Log: a.env.Stderr, Outputs: map[string]Sink{
		"":              {W: lineHandler{add, &rejected}},
		DeadLettersSink: {W: lineHandler{skip, &rejected}},
	}})
	var problems *FileError
	if errors.As(err, &problems) {
		problems.File = "query"
	}
	return cmp.Or(rejected, err)
}

// lineHandler passes each line of a Sink to a function, and stores the first error.
type lineHandler struct {
	handle func(line []byte) error
	err    *error
}

func (h lineHandler) Write(line []byte) (int, error) {
	if *h.err == nil {
		*h.err = h.handle(line)
	}
	return len(line), *h.err
}
