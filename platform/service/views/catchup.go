package views

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// hurryEvery is how often a waiting read repeats its request for a checkpoint. A record that changes no view causes none.
const hurryEvery = 50 * time.Millisecond

// catchUp follows the records of a read's positions from their topics through views, and through the topics that pipelines write.
type catchUp struct {
	*Service
	after
	positions map[string][]uint64 // nil for all input
	// reached contains the visited pipelines. The value is nil if the positions do not affect the pipeline.
	reached cut
}

// requirement reports whether a checkpoint contains some input.
type requirement func(context.Context, *checkpoint) (bool, error)

// catchUp waits until pipelines of one namespace reflect the positions of ctx, and returns them with those checkpoints.
func (s *Service) catchUp(ctx context.Context, all []*catalog.Pipeline) (out []*catalog.Pipeline, err error) {
	u := &catchUp{Service: s, after: afterOf(ctx), reached: cut{}}
	if !strings.EqualFold(u.text, AfterNow) && !strings.EqualFold(u.text, AfterTopics) {
		if u.positions, err = s.parsePositions(all[0].Namespace, u.text); err != nil {
			return nil, err
		}
	}
	for _, p := range all {
		c, err := u.await(ctx, p, false)
		if err != nil {
			return nil, err
		}
		if c != nil {
			p = c.pipeline
		}
		out = append(out, p)
	}
	return out, nil
}

// await returns a checkpoint of p that reflects the positions, or nil if they do not affect p. indirect is set if the
// read depends on p only through a topic.
func (u *catchUp) await(ctx context.Context, p *catalog.Pipeline, indirect bool) (*checkpoint, error) {
	if c, visited := u.reached[p.UID]; visited {
		return c, nil
	}
	u.reached[p.UID] = nil // a cycle is followed once
	uses, err := u.options.Uses(ctx, p)
	if err != nil {
		return nil, err
	}
	var all []requirement
	for _, in := range uses.Sources {
		var r requirement
		switch i := slices.IndexFunc(uses.ViewReads, func(r pipelines.ViewRead) bool { return r.Operator == in.Operator }); {
		case i >= 0:
			r, err = u.requireView(ctx, p, &uses.ViewReads[i], indirect)
		case in.Topic != "":
			r, err = u.requireTopic(ctx, in)
		case u.positions == nil && !indirect:
			r, err = u.requireExternal(ctx, p, in)
		}
		if err != nil {
			return nil, err
		}
		if r != nil {
			all = append(all, r)
		}
	}
	if len(all) > 0 {
		u.reached[p.UID], err = u.wait(ctx, p, all)
	}
	return u.reached[p.UID], err
}

// wait returns a checkpoint of p that meets all requirements.
func (u *catchUp) wait(ctx context.Context, p *catalog.Pipeline, all []requirement) (*checkpoint, error) {
	w, ticker := newWaiter(), time.NewTicker(hurryEvery)
	defer ticker.Stop()
	u.tracker.watch(w, []string{p.UID})
	defer u.tracker.watch(w, nil)
	for due := false; ; {
		now, _ := u.options.Node.View().Pipeline(p.UID)
		c, err := u.tracker.latest(ctx, p)
		for met := true; err == nil && met && len(all) > 0; {
			if met, err = all[0](ctx, c); met {
				all = all[1:]
			}
		}
		switch {
		case err != nil || len(all) == 0 || now.Job.State == catalog.JobFinished && !now.Behind():
			return c, err
		case !pipelines.Runs(now) && !u.cutsOver(now):
			return nil, lagError(p, "has not processed the awaited records, and is not running")
		case time.Now().After(u.deadline):
			return nil, lagError(p, fmt.Sprintf("has not committed the awaited records within %s", MaxAfterWait))
		case due || now.Job.State == catalog.JobDormant:
			u.options.Hurry(now)
		}
		select {
		case <-w.signal:
			due = false
		case <-ticker.C:
			due = true
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (u *catchUp) requireView(ctx context.Context, p *catalog.Pipeline, read *pipelines.ViewRead, indirect bool) (requirement, error) {
	owner, err := u.owner(ctx, name{p.Namespace, read.View})
	if err != nil {
		return nil, err
	}
	wanted, err := u.await(ctx, owner, indirect)
	if err != nil || wanted == nil {
		return nil, err
	}
	if !read.Aligned {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "a read cannot wait for pipeline %s, which reads view %s with an older plan", p.Name, read.View),
			"apply the pipeline with --replan")
	}
	return func(ctx context.Context, c *checkpoint) (bool, error) {
		latest, err := u.tracker.latest(ctx, owner)
		if err != nil {
			return false, err
		}
		return c.Reflects(wanted) || c.Reflects(latest) || slices.ContainsFunc(c.inputs, func(in input) bool {
			return in.view == read.View && in.Pipeline == owner.UID && in.Checkpoint != nil && in.Checkpoint.ID >= wanted.pipeline.Job.Newest
		}), nil
	}, nil
}

// requireExternal waits for a source whose current end is unknown: until it has ended, for a whole pass of a materialized table,
// or until it reports no older backlog.
func (u *catchUp) requireExternal(ctx context.Context, p *catalog.Pipeline, in pipelines.Source) (requirement, error) {
	g, err := u.options.Graph(ctx, p)
	if err != nil {
		return nil, err
	}
	switch _, o, _ := g.Operator(in.Operator); {
	case sourcebound.IsBounded(o):
		return func(ctx context.Context, c *checkpoint) (bool, error) {
			_, ended, err := u.positionsIn(ctx, c.manifest, in.Operator)
			return ended, err
		}, nil
	case p.Freshness().OnePass:
		now, _ := u.options.Node.View().Pipeline(p.UID)
		attempt := cmp.Or(now, p).Job.Attempt
		return func(_ context.Context, c *checkpoint) (bool, error) { return c.manifest.Meta.Attempt > attempt, nil }, nil
	case strings.EqualFold(u.text, AfterTopics):
		start := time.Now().UnixMicro()
		return func(ctx context.Context, c *checkpoint) (bool, error) {
			progress, err := sourcebound.ProgressIn(ctx, u.options.Blobs, g, c.manifest)
			unread := progress[in.Operator].UnreadSince
			return c.pipeline.Job.Last != nil && (unread == 0 || unread >= start), err
		}, nil
	default:
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "a read cannot wait for all input of pipeline %s, which reads from %s", p.Name, pipelines.Endpoint(o)),
			"to wait only for the backlog that the source has reported, pass %s instead of %s", AfterTopics, AfterNow)
	}
}

func (u *catchUp) requireTopic(ctx context.Context, in pipelines.Source) (requirement, error) {
	ends, named := u.positions[in.Topic]
	written, err := u.awaitWriters(ctx, in.Topic)
	if err != nil || u.positions != nil && !named && !written {
		return nil, err
	}
	namespace, name, _ := strings.Cut(in.Topic, "/")
	t, ok := u.options.Node.View().Topic(namespace, name)
	if !ok {
		return nil, problem.Refuse(catalog.ErrNotFound, "topic %s not found", in.Topic)
	}
	shards := topics.Convert(t).Shards()
	if written || len(ends) != len(shards) {
		ends = make([]uint64, len(shards))
		for i, shard := range shards {
			if ends[i], err = jetstream.End(ctx, u.options.Conn, shard); err != nil {
				return nil, err
			}
		}
	}
	var checked *checkpoint
	return func(ctx context.Context, c *checkpoint) (bool, error) {
		if c == checked {
			return false, nil
		}
		checked = c
		at, ended, err := u.positionsIn(ctx, c.manifest, in.Operator)
		past := len(at) > 0 // otherwise the source has not started
		for i := 0; err == nil && past && i < len(shards); i++ {
			past, err = jetstream.Past(ctx, u.options.Conn, shards[i], at, ends[i])
		}
		return ended || past, err
	}, nil
}

// awaitWriters waits until the pipelines that write a topic have published their output for the positions. It
// reports whether the positions affect any of them.
func (u *catchUp) awaitWriters(ctx context.Context, topic string) (written bool, err error) {
	namespace, _, _ := strings.Cut(topic, "/")
	for p := range u.options.Node.View().Pipelines(namespace) {
		uses, err := u.options.Uses(ctx, p)
		if err != nil {
			return false, err
		}
		retired := u.positions == nil && p.Desired != catalog.DesiredRunning && !u.cutsOver(p)
		if p.Hidden() || retired || !slices.Contains(uses.Writes, topic) {
			continue
		}
		c, err := u.await(ctx, p, true)
		if err == nil && c != nil && c.pipeline.Job.Unpublished() {
			_, err = u.wait(ctx, p, []requirement{func(context.Context, *checkpoint) (bool, error) {
				now, ok := u.options.Node.View().Pipeline(p.UID)
				return ok && now.Job.Publish >= c.pipeline.Job.Last.ID, nil
			}})
		}
		if written = written || c != nil; err != nil {
			return false, err
		}
	}
	return written, nil
}
