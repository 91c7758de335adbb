package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// maxSuggestedTables limits the declarations that one error prints, because each requires a query.
const maxSuggestedTables = 8

// refusedPipeline is refusedFile for a pipeline. It also prints the declarations of the topics that
// a SQL script uses without declaring them. Only reading with inferred columns requires no declaration.
func (a *app) refusedPipeline(ctx context.Context, c *clients, path string, text []byte, err error) error {
	refused := a.refusedFile(path, text, err)
	undeclared := frontend.Parse(nil, text).UndeclaredTables()
	if connect.CodeOf(err) != connect.CodeInvalidArgument || len(undeclared) == 0 {
		return refused
	}
	tables, _ := a.answerRows(ctx, c, "SHOW FULL TABLES") // without them, the hint of the error says what to do
	tables = slices.DeleteFunc(tables, func(row []string) bool {
		return !slices.Contains(undeclared, row[0]) || row[1] != sqlfile.KindTopic
	})
	for _, table := range tables[:min(len(tables), maxSuggestedTables)] {
		rows, err := a.answerRows(ctx, c, "SHOW CREATE TABLE `"+table[0]+"`")
		if err != nil || len(rows) == 0 {
			continue // an empty topic has no columns to infer
		}
		fmt.Fprintf(a.env.Stderr, "%s to write to the %s %s or to set its column types, add this statement to the script:\n", a.errs().bold("hint: "), table[1], table[0])
		for line := range strings.SplitSeq(rows[0][0], "\n") {
			fmt.Fprintln(a.env.Stderr, oneLine(line))
		}
	}
	return refused
}

// answerRows runs a SHOW or DESCRIBE statement, whose columns are all strings.
func (a *app) answerRows(ctx context.Context, c *clients, sql string) (rows [][]string, err error) {
	stream, err := c.queries.Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Namespace: a.namespace, Sql: sql}))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	for stream.Receive() {
		for _, text := range stream.Msg().GetRows() {
			var row []string
			if err := json.Unmarshal([]byte(text), &row); err != nil {
				return nil, fmt.Errorf("decode a result row: %w", err)
			}
			rows = append(rows, row)
		}
	}
	return rows, stream.Err()
}
