package cli

import (
	"context"
	"fmt"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// defineTables runs a script of persistent definitions, after the local statements of a session.
func (a *app) defineTables(ctx context.Context, c *clients, session, text string) error {
	r, err := c.queries.DefineTables(ctx, connect.NewRequest(&weirv1.DefineTablesRequest{Namespace: a.namespace, Sql: text, Session: session}))
	if connect.CodeOf(err) == connect.CodePermissionDenied && err != nil {
		return fail(ExitDenied, fmt.Errorf("run definitions: %w", err), "CREATE TEMPORARY TABLE requires no privileges; the table exists only for the current session or script")
	}
	if err != nil {
		return a.refusedFile(a.sqlSource(), []byte(text), fmt.Errorf("run definitions: %w", err))
	}
	for _, line := range r.Msg.GetDone() {
		a.confirm("%s", line)
	}
	for _, note := range r.Msg.GetNotes() {
		a.caution(note, "")
	}
	return nil
}
