package changesets

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (p *plan) owns(o catalog.Object) bool {
	return p.project != nil && p.before.ProjectOf(p.Namespace, o) == p.project.GetName()
}

// checkOwnership refuses the changes of a project to objects that it does not own.
func (p *plan) checkOwnership() {
	for n := range p.changes() {
		if p.project == nil || p.adopt || n.Dependent || p.owns(n.id) || n.GetOutcome() == created || n.GetOutcome() == refused {
			continue
		}
		origin := "was not created by this project"
		if other := p.before.ProjectOf(p.Namespace, n.id); other != "" {
			origin = "belongs to project " + other
		}
		p.refuse(n, "choose another name, or take it over with --adopt", "it already exists with another definition, and %s", origin)
	}
}

// claims returns the objects that the project starts to own at the switch.
func (p *plan) claims() (objects []catalog.Object) {
	for _, n := range p.planned {
		if p.project != nil && !n.Dependent && !p.owns(n.id) && (p.adopt || n.GetOutcome() == created) {
			objects = append(objects, n.id)
		}
	}
	return objects
}

func (p *plan) planSecrets() {
	for _, name := range p.project.GetSecrets() {
		if _, ok := p.before.Secret(p.Namespace, name); !ok {
			p.refuse(newNode(catalog.ObjectOf(catalog.ObjectSecret, name)), "store it with: weir secret set "+name, "the project requires it, but it does not exist")
		}
	}
}

func (p *plan) planTopics() {
	for _, declared := range p.project.GetTopics() {
		n := newNode(catalog.ObjectOf(catalog.ObjectTopic, declared.GetName()))
		r := &weirv1.CreateTopicRequest{Namespace: p.Namespace, Name: declared.GetName(), Partitions: declared.GetPartitions(), MaxAgeMs: declared.GetMaxAgeMs(), MaxBytes: declared.GetMaxBytes()}
		entry, err := topics.Entry(r)
		old, exists := p.before.Topic(p.Namespace, r.GetName())
		if err == nil && !exists {
			err = p.draft.Enter(entry)
		}
		switch {
		case err != nil:
			p.refuse(n, "", "%s", problem.Message(err))
		case !exists:
			p.newTopics = append(p.newTopics, r)
			p.settle(n, created)
		case old.System != "":
			p.refuse(n, "remove it from the manifest", "Weir manages this topic")
		case r.GetPartitions() != 0 && entry.Partitions != old.Partitions:
			p.refuse(n, "declare a topic with another name", "it has %d partitions, which cannot be changed to %d", old.Partitions, entry.Partitions)
		default:
			p.planRetention(n, old, entry.Retention)
		}
	}
}

func (p *plan) planRetention(n *node, old *catalog.Topic, next catalog.Retention) {
	for _, limit := range []struct {
		name    string
		was, is int64
		text    func(int64) string
	}{
		{"maximum age", old.Retention.MaxAgeMs, next.MaxAgeMs, func(ms int64) string { return (time.Duration(ms) * time.Millisecond).String() }},
		{"maximum size", old.Retention.MaxBytes, next.MaxBytes, func(bytes int64) string { return fmt.Sprint(bytes, " bytes") }},
	} {
		switch {
		case limit.is == limit.was:
		case limit.is == 0:
			n.Details = append(n.Details, "has no "+limit.name)
		case limit.was != 0 && limit.is > limit.was:
			n.Details = append(n.Details, "has a "+limit.name+" of "+limit.text(limit.is))
		default:
			n.Losses = append(n.Losses, "the records beyond the "+limit.name+" of "+limit.text(limit.is)+" are deleted")
		}
	}
	if len(n.GetDetails())+len(n.GetLosses()) == 0 {
		p.settle(n, unchanged)
		return
	}
	n.versions = fmt.Sprint(old.Incarnation, next)
	p.topics = append(p.topics, catalog.TopicChange{Name: old.Name, Incarnation: old.Incarnation, Retention: next})
	p.settle(n, updated)
}

// planTopicDrops drops the topics that have left the manifest, unless a remaining object uses them.
func (p *plan) planTopicDrops(ctx context.Context) error {
	if p.project == nil {
		return nil
	}
	remaining := sync.OnceValues(func() ([]*weirv1.DependencyNode, error) {
		return p.dependencies(ctx, p.draft.Service.Service, p.Namespace)
	})
	for t := range p.before.Topics(p.Namespace) {
		n := newNode(catalog.ObjectOf(catalog.ObjectTopic, t.Name))
		if !p.owns(n.id) || slices.ContainsFunc(p.project.GetTopics(), func(declared *weirv1.ProjectTopic) bool { return declared.GetName() == t.Name }) {
			continue
		}
		nodes, err := remaining()
		if err != nil {
			return err
		}
		if users := usersOf(nodes, n.id); len(users) > 0 {
			p.refuse(n, "keep it in the manifest, or remove its users", "it has left the manifest, but is used by %s", listUsers(users))
			continue
		}
		n.Losses, n.versions = []string{"all of its records are deleted"}, fmt.Sprint(t.Incarnation)
		p.topics = append(p.topics, catalog.TopicChange{Name: t.Name, Incarnation: t.Incarnation, Delete: true})
		p.settle(n, dropped)
	}
	return nil
}
