package cli

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
)

const changeSetApplied = "applied"

// maxUnreachable is how long a command waits for a change set while the server restarts or a leader is elected.
const maxUnreachable = time.Minute

// waitReport is how long a change set waits for the same thing before a command without a terminal reports it.
const waitReport = 10 * time.Second

func (a *app) changeSetCommand() *cobra.Command {
	return group("changeset", "Inspect and cancel change sets",
		`A change set changes several objects of a namespace in one step. weir apply and
weir rollback create one, and so does a SQL statement that rebuilds its dependents.`,
		a.changeSetList(), a.changeSetShow(), a.changeSetWait(), a.changeSetCancel())
}

func (a *app) changeSetList() *cobra.Command {
	var o outputFormat
	var project string
	cmd := &cobra.Command{
		Use: "list", Short: "List recent change sets",
		Long:    "List the change sets of the namespace, newest first.\nThe last 20 of each project are retained.",
		Example: "  weir changeset list --project billing",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.changeSets.ListChangeSets(cmd.Context(), connect.NewRequest(&weirv1.ListChangeSetsRequest{Namespace: a.namespace, Project: project}))
			if err != nil {
				return fmt.Errorf("list change sets: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetChangeSets())
			}
			t := newTable("ID", "PROJECT", "STATE", "CREATED", "BY", "NOTE")
			for _, set := range r.Msg.GetChangeSets() {
				t.row(strconv.FormatUint(set.GetId(), 10), dash(set.GetProject()), set.GetState(), moment(set.GetCreated()), dash(set.GetBy()), dash(set.GetError()+set.GetWaitsFor()))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	cmd.Flags().StringVar(&project, "project", "", "list only the change sets of this project")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// withChangeSet makes the body of a command whose argument is the ID of a change set.
func (a *app) withChangeSet(do func(ctx context.Context, c *clients, id uint64) error) func(*cobra.Command, []string) error {
	return a.call(func(cmd *cobra.Command, c *clients, args []string) error {
		id, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil {
			return usageError(fmt.Errorf("invalid change set ID %q", args[0]), "weir changeset list shows the IDs")
		}
		return do(cmd.Context(), c, id)
	})
}

func (a *app) changeSetShow() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show the state and the objects of a change set",
		Long:    "Show the state of a change set, what it is waiting for, and the objects that it changes.",
		Example: "  weir changeset show 12",
		Args:    names("ID"),
		RunE: a.withChangeSet(func(ctx context.Context, c *clients, id uint64) error {
			r, err := c.changeSets.GetChangeSet(ctx, connect.NewRequest(&weirv1.GetChangeSetRequest{Namespace: a.namespace, Id: id}))
			if err != nil {
				return err
			}
			set := r.Msg.GetChangeSet()
			if o == formatJSON {
				return printJSON(a.env.Stdout, set)
			}
			defer a.printObjects(set.GetObjects())
			return pairs(a.env.Stdout, a.out(), "project", dash(set.GetProject()), "state", set.GetState(), "since", moment(set.GetSince()), "waits for", dash(set.GetWaitsFor()), "error", dash(set.GetError()))
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) changeSetWait() *cobra.Command {
	return &cobra.Command{
		Use: "wait ID", Short: "Wait until a change set has ended",
		Long:    "Wait until a change set has ended. The exit code is 0 only if it was applied completely.",
		Example: "  weir changeset wait 12",
		Args:    names("ID"),
		RunE: a.withChangeSet(func(ctx context.Context, c *clients, id uint64) error {
			_, err := a.awaitChangeSet(ctx, c, id)
			return err
		}),
	}
}

func (a *app) changeSetCancel() *cobra.Command {
	return &cobra.Command{
		Use: "cancel ID", Short: "Cancel a change set before its switch",
		Long: `Discard the pipelines that a change set is building, and keep the current objects.
Topics that it has created remain. After the switch, use weir rollback instead.`,
		Example: "  weir changeset cancel 12",
		Args:    names("ID"),
		RunE: a.withChangeSet(func(ctx context.Context, c *clients, id uint64) error {
			_, err := c.changeSets.CancelChangeSet(ctx, connect.NewRequest(&weirv1.CancelChangeSetRequest{Namespace: a.namespace, Id: id}))
			if err == nil {
				a.confirm("canceled change set %d", id)
			}
			return err
		}),
	}
}

// awaitChangeSet returns a change set when it has ended, with an error unless it was applied completely.
func (a *app) awaitChangeSet(ctx context.Context, c *clients, id uint64) (*weirv1.ChangeSet, error) {
	set, err := a.pollChangeSet(ctx, c, id)
	switch {
	case ctx.Err() != nil:
		return nil, fail(ExitInterrupted, fmt.Errorf("change set %d continues on the server", id), "run weir changeset wait %d, or weir changeset cancel %[1]d", id)
	case err != nil:
		return nil, fmt.Errorf("wait for change set %d: %w", id, err)
	case set.GetState() != changeSetApplied:
		return set, fail(ExitFailure, fmt.Errorf("change set %d was not applied: %s", id, orDefault(set.GetError(), "it was canceled")), "the previous objects are still in effect")
	case set.GetError() != "":
		return set, fail(ExitFailure, fmt.Errorf("change set %d has switched, but %s", id, set.GetError()), "fix the cause and apply the project again; weir changeset list shows whether it was rolled back automatically")
	}
	a.confirm("applied change set %d", id)
	return set, nil
}

func (a *app) pollChangeSet(ctx context.Context, c *clients, id uint64) (*weirv1.ChangeSet, error) {
	var latest atomic.Pointer[weirv1.ChangeSet]
	p := a.startProgress(func(elapsed time.Duration) string {
		return waiting(fmt.Sprintf("change set %d: %s", id, orDefault(latest.Load().GetWaitsFor(), "in progress")))(elapsed)
	})
	defer p.end()
	answered, reported := time.Now(), time.Now()
	for retry := (backoff.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond}).Start(); retry.Wait(ctx); {
		r, err := c.changeSets.GetChangeSet(ctx, connect.NewRequest(&weirv1.GetChangeSetRequest{Namespace: a.namespace, Id: id}))
		if err != nil && (connect.CodeOf(err) != connect.CodeUnavailable && connect.IsWireError(err) || time.Since(answered) > maxUnreachable) {
			return nil, err
		} else if err != nil {
			continue
		}
		set := r.Msg.GetChangeSet()
		if answered = time.Now(); set.GetState() != "building" && set.GetState() != "switched" {
			return set, nil
		}
		if latest.Store(set); !a.env.ErrTerminal && set.GetWaitsFor() != "" && time.Since(reported) > waitReport {
			reported = time.Now()
			a.confirm("change set %d is waiting: %s", id, set.GetWaitsFor())
		}
	}
	return nil, ctx.Err()
}
