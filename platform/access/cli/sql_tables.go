package cli

import (
	"context"
	"fmt"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// defineTables runs the statements of a script that define persistent tables.
func (a *app) defineTables(ctx context.Context, c *clients, text string) error {
	r, err := c.queries.DefineTables(ctx, connect.NewRequest(&weirv1.DefineTablesRequest{Namespace: a.namespace, Sql: text}))
	if connect.CodeOf(err) == connect.CodePermissionDenied && err != nil {
		return fail(ExitDenied, fmt.Errorf("define tables: %w", err), "CREATE TEMPORARY TABLE requires no privileges; the table exists only for the current session or script")
	}
	if err != nil {
		return a.refusedFile(a.sqlSource(), []byte(text), fmt.Errorf("define tables: %w", err))
	}
	for _, line := range r.Msg.GetDone() {
		a.confirm("%s", line)
	}
	for _, note := range r.Msg.GetNotes() {
		a.caution(note, "")
	}
	return nil
}
