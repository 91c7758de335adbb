package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// prepareCommand completes the command of a decision, and stores the objects that it refers to. It returns the command that creates
// the dead-letter topic, if one has to precede it. The caller holds Naming until the catalog refers to the objects.
func (s *Service) prepareCommand(ctx context.Context, d *decision, c *catalog.ApplyPipeline) (letters []catalog.Command, err error) {
	final := d.final
	var staging *backfill.StagingGraph
	switch c.Name = d.name(); {
	case d.backfill != nil: // the pipeline succeeds the existing one
		b := d.backfill
		*c = catalog.ApplyPipeline{Name: c.Name + backfill.Suffix, Succeeds: &catalog.Succession{UID: b.old.UID, Spec: b.old.Current.Spec}}
		if b.staged {
			final, staging, err = s.stage(ctx, final.Graph, b)
		}
	case c.Succeeds != nil: // a change set builds the new pipeline before its switch
		staging, err = backfill.StageNew(final.Graph)
	case d.old != nil:
		if c.Expect = d.old.Current.Number; d.functionsReturn() {
			err = about("delete the old function messages", s.DropFunctionTopics(ctx, d.namespace, c.Name))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("apply pipeline %s: %w", d.name(), err)
	}
	d.sign(ctx, c)
	c.At, c.Namespace, c.Nonce, c.Revision, c.Diverges = s.Now(), d.namespace, nonce(), d.revision(final), s.diverges(ctx, d)
	if staging != nil { // it runs until the cutover
		c.Succeeds.Graph, c.Succeeds.SleepMs = final.digest, d.sleep.Milliseconds()
		c.Revision.Graph = staging.Digest
		c.Revision.SleepMs = 0 // a waiting backfill must not be mistaken for an idle pipeline
	}
	c.Asleep = s.beginsAsleep(d.plan, c)
	if entry := s.letterEntry(d.plan); entry != nil {
		letters = append(letters, entry)
	}
	return letters, about("apply pipeline "+c.Name, together( // each waits for several disk syncs
		func() error { return s.makeTopics(ctx, d.plan, letters == nil) },
		func() error { return about("store job graph", s.storePlan(ctx, d.plan, final, staging)) },
	))
}

// stage creates the topics that replace the beginnings of the rebuilt ones, and returns both job graphs of a backfill.
func (s *Service) stage(ctx context.Context, g *jobgraph.Graph, b *rebuild) (final storedGraph, staging *backfill.StagingGraph, err error) {
	steps := b.Plan
	steps.Topics = maps.Clone(b.Topics)
	for _, key := range slices.Sorted(maps.Keys(b.renewed)) {
		t := b.renewed[key]
		suffix := fmt.Sprintf("-built-%d", s.Catalog().Incarnations()+1)
		name := t.Name[:min(len(t.Name), catalog.MaxNameBytes-len(suffix), pipelinespec.MaxNameBytes-len(suffix))] + suffix
		made, err := s.Options.Topics.CreateBeginning(ctx, t, name)
		if err != nil {
			return final, nil, fmt.Errorf("cannot create the backfill topic for %s: %w", t.Name, err)
		}
		for id, topic := range b.Topics {
			if topic == key {
				steps.Topics[id] = catalog.Key(made.Namespace, made.Name)
			}
		}
	}
	if g, staging, err = backfill.Stage(g, b.oldGraph, &steps, b.progress); err != nil {
		return final, nil, err
	}
	final, err = encodeGraph(g)
	return final, staging, err
}

// commitParallelism records the revision of a command, which differs from the current one only in its parallelism and
// therefore requires no other topics or names.
func (s *Service) commitParallelism(ctx context.Context, d *decision, c *catalog.ApplyPipeline) (catalog.Result, error) {
	if err := s.Options.Node.RequireFormat(ctx); err != nil {
		return catalog.Result{}, fmt.Errorf("rescale pipeline %s: %w", d.old.Name, err)
	}
	s.Naming().Lock()
	defer s.Naming().Unlock()
	if err := s.storePlan(ctx, d.plan, d.final, nil); err != nil {
		return catalog.Result{}, fmt.Errorf("cannot store the job graph to rescale pipeline %s: %w", d.old.Name, err)
	}
	c.At, c.Namespace, c.Name, c.Expect = s.Now(), d.old.Namespace, d.old.Name, d.old.Current.Number
	return s.Options.Node.Propose(ctx, c)
}

// sign records the author of a change, and whether tasks can be hot swapped to it.
func (p *plan) sign(ctx context.Context, c *catalog.ApplyPipeline) {
	if c.By = auth.From(ctx).ID; c.Migrates {
		c.By = migrationAuthor
		return
	}
	c.Alike = p.old != nil && p.savepoint == nil && !p.readsRenamed && jobgraph.Alike(p.oldGraph, p.Graph, registry.HotSwap())
}

// storePlan stores a graph together with the file and the plan that it was built from. The caller holds naming until the catalog
// refers to the graph.
func (s *Service) storePlan(ctx context.Context, p *plan, final storedGraph, staging *backfill.StagingGraph) error {
	b, err := pipelinespec.Store(p.File)
	if err != nil {
		return err
	}
	if staging != nil {
		if err := s.PutObject(ctx, objects.Graph(staging.Digest), staging.Encoded); err != nil {
			return err
		}
	}
	return together(
		func() error { return s.PutObject(ctx, objects.Graph(final.digest), final.encoded) },
		func() error {
			return about("store pipeline file", s.PutObject(ctx, objects.File(p.spec), p.script.Text()))
		},
		func() error { // another version may have stored another plan for the same graph
			return blob.PutVerified(ctx, s.Options.Blobs, objects.Plan(final.digest, p.spec), b, func(stored []byte) bool {
				_, err := pipelinespec.Stored(stored)
				return err == nil
			})
		},
	)
}

// together runs functions concurrently, and returns the first error in argument order.
func together(do ...func() error) error {
	errs := make([]error, len(do))
	var all sync.WaitGroup
	for i, f := range do {
		all.Go(func() { errs[i] = panics.Catch(f) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

func about(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func nonce() string {
	var b [4]byte
	if _, err := rand.Read(b[:]); err != nil {
		panic(err) // the operating system provides no randomness, which is fatal
	}
	return hex.EncodeToString(b[:])
}
