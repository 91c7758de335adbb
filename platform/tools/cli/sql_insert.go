package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
)

const (
	// insertGrace is how long an INSERT can continue after Ctrl-C. It cannot be undone, so the user must learn its outcome.
	insertGrace = 3 * time.Second
	// insertCleanupTimeout limits the deletion of the pipeline of an INSERT, which also happens after Ctrl-C.
	insertCleanupTimeout = 30 * time.Second
)

// unknownOutcome describes a failure after which the rows of an INSERT can still have been written. It does not wrap the
// cause, because a cancellation would be reported as if nothing had happened.
func unknownOutcome(err error) error {
	f := explain(fmt.Errorf("insert rows: %w", err))
	if errors.Is(err, context.Canceled) {
		f.exit = ExitInterrupted
	}
	return fail(f.exit, fmt.Errorf("%s; some or all rows may have been inserted", f.text), "check the table before you repeat the statement")
}

// insertValues runs INSERT INTO … VALUES as a temporary pipeline, so that it works exactly-once with every connector.
func (a *app) insertValues(interruptible context.Context, c *clients, script frontend.Part) error {
	if err := interruptible.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(interruptible))
	defer cancel()
	defer context.AfterFunc(interruptible, func() { time.AfterFunc(insertGrace, cancel) })()

	name := "insert-" + strings.ToLower(rand.Text()[:10])
	request := &weirv1.ApplyPipelineRequest{Namespace: a.namespace, File: string(frontend.Renamed(script.Text(), name))}
	_, err := c.pipelines.ApplyPipeline(ctx, connect.NewRequest(request))
	if err != nil && ctx.Err() == nil {
		return a.refusedPart(script, fmt.Errorf("insert rows: %w", err))
	}
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), insertCleanupTimeout)
		defer cancel()
		if err := a.deleteInsert(cleanup, c, name); err != nil {
			a.caution(fmt.Sprintf("cannot delete the temporary pipeline %s: %v", name, err), "run weir pipeline delete "+name)
		}
	}()
	progress := a.startProgress(waiting("inserting"))
	if err == nil {
		err = a.awaitInsert(ctx, c, name)
	}
	progress.end()
	if err != nil {
		return unknownOutcome(err)
	}
	r, err := c.pipelines.ListDeadLetters(ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Namespace: a.namespace, Name: name, Limit: 1}))
	if err != nil {
		return unknownOutcome(err)
	}
	if letters := r.Msg.GetLetters(); len(letters) > 0 {
		return fmt.Errorf("insert rows: %s (rejected rows: %d; any other rows were inserted)", letters[0].GetReason(), r.Msg.GetTotal())
	}
	a.confirm("inserted the rows")
	return nil
}

// maxInsertRestarts is how often the pipeline of an INSERT can restart, for example because its sink is unavailable.
const maxInsertRestarts = 2

// awaitInsert waits until a pipeline has finished or failed.
func (a *app) awaitInsert(ctx context.Context, c *clients, name string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := c.pipelines.WatchPipeline(ctx, connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: a.namespace, Name: name}))
	if err != nil {
		return err
	}
	defer s.Close()
	for s.Receive() {
		switch p := s.Msg().GetStatus().GetPipeline(); {
		case p.GetState() == "finished":
			return nil
		case p.GetState() == "failed" || p.GetState() == "stopped" || p.GetRestarts() > maxInsertRestarts:
			return errors.New(cmp.Or(p.GetError(), "the pipeline was stopped"))
		}
	}
	return cmp.Or(s.Err(), errors.New("the server closed the connection before the pipeline finished"))
}

func (a *app) deleteInsert(ctx context.Context, c *clients, name string) error {
	if _, err := a.stop(ctx, c, name); err != nil {
		return err
	}
	if _, err := c.pipelines.DeletePipeline(ctx, connect.NewRequest(&weirv1.DeletePipelineRequest{Namespace: a.namespace, Name: name, AcceptDataLoss: true})); err != nil {
		return err
	}
	_, err := c.topics.DeleteTopic(ctx, connect.NewRequest(&weirv1.DeleteTopicRequest{Namespace: a.namespace, Name: planner.DeadLetterTopic(name)}))
	if connect.CodeOf(err) == connect.CodeNotFound {
		return nil
	}
	return err
}
