package changesets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// affected contains the pipelines whose stored rows the rebuilds of a plan can change.
type affected struct {
	*plan
	order   []*node // each after the producers of its inputs
	plans   map[*node]*deploy.ShadowPlan
	topics  map[*node][]string // see deploy.PreviewStep
	differs map[catalog.Object]bool
	writers map[string]writer // by the key of a topic
}

// writer is the only sink of a topic, which passes the corrections of a rebuild to the topic's readers.
type writer struct {
	node *node
	sink *jobgraph.Operator
}

// affectedByRebuilds follows the differences through views and topics. If topics form a cycle, it follows only views.
func (p *plan) affectedByRebuilds(ctx context.Context) (*affected, error) {
	a, err := p.follow(ctx, true)
	if err != nil || a.sort() {
		return a, err
	}
	return p.follow(ctx, false)
}

func (p *plan) follow(ctx context.Context, throughTopics bool) (*affected, error) {
	a := &affected{plan: p, plans: map[*node]*deploy.ShadowPlan{}, topics: map[*node][]string{}, differs: map[catalog.Object]bool{}, writers: map[string]writer{}}
	for known := -1; known != len(a.writers); { // the reader of a topic can precede its writer
		known = len(a.writers)
		for _, n := range slices.Concat(p.order...) {
			err := a.visit(ctx, n)
			if err == nil && throughTopics && a.plans[n] != nil {
				err = a.addWriter(ctx, n)
			}
			if err != nil {
				return nil, fmt.Errorf("preview pipeline %s: %w", n.GetName(), err)
			}
		}
	}
	return a, nil
}

func (a *affected) visit(ctx context.Context, n *node) (err error) {
	if !n.member && (n.GetOutcome() == dropped || n.isPipeline() && n.existing == nil) {
		return nil
	}
	if n.isPipeline() {
		if a.topics[n], err = a.passedTopics(ctx, n); err != nil {
			return err
		}
	}
	if !n.member && len(a.topics[n]) == 0 && !slices.ContainsFunc(n.uses, func(o catalog.Object) bool { return a.differs[o] }) {
		return nil
	}
	for _, o := range n.provides() {
		a.differs[o] = true
	}
	if n.isPipeline() && a.plans[n] == nil {
		a.order = append(a.order, n)
		a.plans[n], err = a.recomputation(ctx, n)
	}
	return err
}

// passedTopics returns the topics from which both versions of a pipeline read exactly the rows of their writer.
func (a *affected) passedTopics(ctx context.Context, n *node) (topics []string, _ error) {
	uses, err := a.usesAfter(ctx, n)
	if err != nil {
		return nil, err
	}
	for _, topic := range uses.Reads {
		w, ok := a.writers[topic]
		if !ok || slices.Contains(topics, topic) {
			continue
		}
		exact := n.change == nil || deploy.ReadsRowsOf(n.change.Recomputation().Graph, w.sink)
		if exact && n.existing != nil {
			g, err := a.Deploy.Graph(ctx, n.existing)
			if err != nil {
				return nil, err
			}
			exact = deploy.ReadsRowsOf(g, w.sink)
		}
		if exact {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// addWriter records the topics that only a pipeline writes, before and after the change. With a loss, their readers may receive no
// corrections.
func (a *affected) addWriter(ctx context.Context, n *node) error {
	for topic, sink := range a.plans[n].CorrectedTopics() {
		if _, known := a.writers[topic]; known || sink == nil || len(n.GetLosses()) > 0 {
			continue
		}
		namespace, name, _ := strings.Cut(topic, "/")
		only := true
		for _, in := range []*pipelines.Service{a.Deploy.Service, a.draft.Service.Service} {
			users, err := in.Users(ctx, namespace, name)
			if err != nil {
				return err
			}
			only = only && slices.Equal(users.Writers, []string{n.GetName()})
		}
		if only {
			a.writers[topic] = writer{n, sink}
		}
	}
	return nil
}

// sort puts each pipeline after the writers of its topics too. It returns false if there is a cycle.
func (a *affected) sort() (acyclic bool) {
	var sorted []*node
	done, acyclic := map[*node]bool{}, true
	var visit func(n *node)
	visit = func(n *node) {
		if finished, seen := done[n]; seen {
			acyclic = acyclic && finished
			return
		}
		done[n] = false
		for _, o := range n.uses {
			for _, lower := range a.providers[o] {
				if lower != n && a.differs[o] {
					visit(lower)
				}
			}
		}
		for _, topic := range a.topics[n] {
			visit(a.writers[topic].node)
		}
		if done[n] = true; a.plans[n] != nil {
			sorted = append(sorted, n)
		}
	}
	for _, n := range a.order {
		visit(n)
	}
	a.order = sorted
	return acyclic
}
