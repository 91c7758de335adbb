package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/backup/archive"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (p *plan) now() int64 { return p.r.service.now() }

func limitsOf(n *archive.Namespace) catalog.Limits {
	return catalog.Limits{
		Slots: n.Slots, Pipelines: n.Pipelines, Modules: n.Modules, ModuleBytes: n.ModuleBytes,
		Guests: catalog.GuestLimits{Share: n.GuestShare, MemoryBytes: n.GuestMemory}, Hosts: n.Hosts, Folders: n.Folders, Memory: n.Memory,
		TopicBytes: n.TopicBytes, ReadTokenRequests: n.ReadTokenRequests,
	}
}

func (p *plan) namespace(n *archive.Namespace) {
	old, ok := p.view.Namespace(n.Name)
	switch {
	case !ok:
		p.add("namespace", "", n.Name, doneMade, step{command: func() catalog.Command { return &catalog.CreateNamespace{At: p.now(), Name: n.Name} }})
	case old.Limits != (catalog.Limits{}) && old.Limits != limitsOf(n):
		p.clash("namespace", n.Name, "its limits differ")
	default:
		p.add("namespace", "", n.Name, doneThere, step{})
	}
}

func (p *plan) limits(n *archive.Namespace) {
	old, ok := p.view.Namespace(n.Name)
	l := limitsOf(n)
	if l == (catalog.Limits{}) || ok && old.Limits == l {
		return
	}
	p.add("limits", "", n.Name, doneMade, step{command: func() catalog.Command {
		c := &catalog.SetLimits{At: p.now(), Namespace: n.Name, Limits: catalog.LimitChange{
			Slots: &l.Slots, Pipelines: &l.Pipelines, Modules: &l.Modules, ModuleBytes: &l.ModuleBytes, GuestShare: &l.Guests.Share, GuestMemory: &l.Guests.MemoryBytes,
		}}
		c.Limits.SetMemory(catalog.MemoryLimits{}, l.Memory)
		if l.Hosts+l.Folders != "" { // which older processes do not know
			c.Limits.Hosts, c.Limits.Folders = &l.Hosts, &l.Folders
		}
		if l.TopicBytes != 0 || l.ReadTokenRequests != "" {
			c.Limits.TopicBytes, c.Limits.ReadTokenRequests = &l.TopicBytes, &l.ReadTokenRequests
		}
		return c
	}})
}

func (p *plan) token(t *archive.Token) {
	old, ok := p.view.Token(t.ID)
	switch {
	case t.Expires != 0 && t.Expires <= p.now():
		p.add("token", t.Namespace, t.ID, doneLeftOut, step{}).entry.Note = "it has expired"
	case !ok:
		p.add("token", t.Namespace, t.ID, doneMade, step{command: func() catalog.Command {
			return &catalog.CreateToken{At: p.now(), ID: t.ID, Role: catalog.Role(t.Role), Namespace: t.Namespace, Hash: t.Hash, Label: t.Label, Expires: t.Expires, Scope: t.Scope}
		}})
	case old.Hash != t.Hash || string(old.Role) != t.Role || old.Namespace != t.Namespace:
		p.clash("token", t.ID, "its definition differs")
	default:
		p.add("token", t.Namespace, t.ID, doneThere, step{})
	}
}

// secrets takes sealed values as they are, if this server can open them.
func (p *plan) secrets(list []archive.Secret) {
	if len(list) == 0 {
		return
	}
	key, err := p.r.service.options.Secrets.Key()
	if err != nil {
		p.bad = append(p.bad, problem.Hint(fmt.Errorf("cannot restore %d secrets encrypted with key %s: %w", len(list), list[0].Key, err), "%s", secretsHint))
		return
	}
	for i := range list {
		v := &list[i]
		if _, err := key.Open(v.Namespace, v.Name, v.Key, v.Sealed); err != nil {
			p.bad = append(p.bad, problem.Hint(fmt.Errorf("namespace %s: %w", v.Namespace, err), "%s", secretsHint))
			continue
		}
		old, ok := p.view.Secret(v.Namespace, v.Name)
		switch {
		case !ok:
			p.add("secret", v.Namespace, v.Name, doneMade, step{command: func() catalog.Command {
				return &catalog.SetSecret{At: p.now(), Namespace: v.Namespace, Name: v.Name, Key: v.Key, Sealed: v.Sealed}
			}})
		case !slices.Equal(old.Sealed, v.Sealed):
			p.clash("secret", catalog.Key(v.Namespace, v.Name), "its value has changed")
		default:
			p.add("secret", v.Namespace, v.Name, doneThere, step{})
		}
	}
}

const secretsHint = "start the server with the key file of the cluster that was backed up (--secrets-key-file, or secrets.key in its data " +
	"directory), or skip secrets with --without-secrets"

func (p *plan) table(t *archive.Table) {
	old, ok := p.view.Definition(t.Namespace, t.Kind, t.Name)
	statement := migrate.Definition(t.Statement, t.Format)
	switch {
	case !ok:
		p.add(cmp.Or(t.Kind, "table"), t.Namespace, t.Name, doneMade, step{command: func() catalog.Command {
			return &catalog.DefineTables{At: p.now(), Namespace: t.Namespace, Tables: []catalog.TableChange{{Name: t.Name, Kind: t.Kind, View: t.View, Statement: statement}}}
		}})
	case !frontend.SameDefinition(old.Statement, statement) || old.View != t.View:
		p.clash(cmp.Or(t.Kind, "table"), catalog.Key(t.Namespace, t.Name), "its statement differs")
	default:
		p.add(cmp.Or(t.Kind, "table"), t.Namespace, t.Name, doneThere, step{})
	}
}

// owner returns an object to its project.
func (p *plan) owner(o *catalog.Owner) {
	switch current := p.view.ProjectOf(o.Namespace, o.Object); current {
	case "":
		p.add("owner", o.Namespace, o.Object.String(), doneMade, step{command: func() catalog.Command {
			return &catalog.ClaimObjects{Namespace: o.Namespace, Project: o.Project, Objects: []catalog.Object{o.Object}}
		}}).entry.Note = "project " + o.Project
	case o.Project:
		p.add("owner", o.Namespace, o.Object.String(), doneThere, step{})
	default:
		p.clash("owner", catalog.Key(o.Namespace, o.Object.String()), "it belongs to project "+current)
	}
}

func (p *plan) module(m *archive.Module) {
	var had []catalog.ModuleVersion
	if old, ok := p.view.Module(m.Namespace, m.Name); ok {
		had = old.Versions
	}
	for i, v := range had {
		if i >= len(m.Versions) || m.Versions[i].Digest != v.Digest || m.Versions[i].Manifest != v.Manifest {
			p.clash("module", catalog.Key(m.Namespace, m.Name), "its versions differ")
			return
		}
	}
	if len(had) == len(m.Versions) {
		p.add("module", m.Namespace, m.Name, doneThere, step{})
		return
	}
	for _, v := range m.Versions[len(had):] {
		p.add("module", m.Namespace, m.Name, doneMade, step{command: func() catalog.Command {
			return &catalog.PushModule{At: p.now(), Namespace: m.Namespace, Name: m.Name, Digest: v.Digest, Manifest: v.Manifest, SizeBytes: v.SizeBytes}
		}}).entry.Note = "version " + v.Digest.Short()
	}
}

// restoredTopic is a topic of the backup and what this cluster has for it.
type restoredTopic struct {
	topic     *catalog.Topic // as it will be; of an empty one the incarnation is not known yet
	empty     bool
	restored  bool // it gets the records in the backup
	truncated bool // it gets the history in the object store, which lacks the end
}

// topic binds a topic to its stream, if that is there.
func (p *plan) topic(ctx context.Context, t *archive.Topic) (*restoredTopic, error) {
	key := catalog.Key(t.Namespace, t.Name)
	out := &restoredTopic{topic: &catalog.Topic{
		Namespace: t.Namespace, Name: t.Name, Incarnation: t.Incarnation, Partitions: t.Partitions, Layout: catalog.Layout(t.Layout), Stream: t.Stream, Subject: t.Subject,
		Streams: t.Streams, Replicas: t.Replicas, Retention: catalog.Retention{MaxAgeMs: t.MaxAgeMs, MaxBytes: t.MaxBytes, MaxMessages: t.MaxMessages}, System: t.System, Origin: p.r.header.Cluster,
	}}
	service := p.r.service.options.Topics
	after := func(ctx context.Context) error { return service.Ensure(ctx, t.Namespace, t.Name, out.restored) }
	at, found, err := service.Stand(ctx, out.topic)
	if old, ok := p.view.Topic(t.Namespace, t.Name); ok {
		if old.Origin != p.r.header.Cluster || old.Partitions != t.Partitions || old.Layout != out.topic.Layout || old.Stream != t.Stream || old.Streams != t.Streams || old.Subject != t.Subject {
			p.clash("topic", key, "its definition differs")
			return out, nil
		}
		out.topic, out.empty, out.restored = old, !found, !found && t.Records && old.Tiering != nil && (t.Tiering == nil || t.Tiering.ID != old.Tiering.ID) // an earlier try may have ended before its stream
		if err == nil {
			p.add("topic", t.Namespace, t.Name, doneThere, step{after: after})
			return out, nil
		}
	}
	switch {
	case err != nil && !errors.Is(err, jetstream.ErrUnfit):
		return out, fmt.Errorf("cannot look up the stream of topic %s: %w", key, err)
	case err != nil:
		p.bad = append(p.bad, problem.Hint(fmt.Errorf("topic %s: %w", key, err), "the topic's stream %s exists in NATS with an incompatible configuration; rename or delete the stream, or restore with a different NATS server", t.Stream))
		return out, nil
	case found && at.Incarnation == 0:
		p.bad = append(p.bad, problem.Hint(problem.Refuse(catalog.ErrExists, "topic %s: NATS stream %s already exists and was not created by Weir", key, t.Stream), "save its messages elsewhere, then run: nats stream rm %s", t.Stream))
		return out, nil
	}
	return out, p.createTopic(ctx, t, out, at, after)
}

// createTopic adds the step for a topic that the catalog does not have. at is zero if it has no streams.
func (p *plan) createTopic(ctx context.Context, t *archive.Topic, out *restoredTopic, at jetstream.Standing, after func(context.Context) error) error {
	c := &catalog.CreateTopic{
		Namespace: t.Namespace, Name: t.Name, Partitions: t.Partitions, Layout: out.topic.Layout, Stream: t.Stream, Subject: t.Subject, Replicas: t.Replicas,
		Retention: out.topic.Retention, System: t.System, Origin: p.r.header.Cluster, Incarnation: at.Incarnation, Above: p.r.catalog.Incarnations,
		Begins: t.Begins, Streams: t.Streams, Tiering: t.Tiering,
	}
	done, note := doneBound, fmt.Sprintf("stream %s contains %d messages", t.Stream, at.Messages)
	if t.Streams > 1 {
		note = fmt.Sprintf("its %d streams contain %d messages", t.Streams, at.Messages)
	}
	out.topic.Incarnation = at.Incarnation
	switch {
	case at.Incarnation == 0:
		done, note, out.empty = doneEmpty, "missing stream "+t.Stream, true
		if t.System == topics.SystemDeadLetters {
			note += ", which is normal before the first dead letter"
		}
		c.Replicas = p.r.service.options.Topics.Replicas() // what this NATS can
		history, err := p.recoverHistory(ctx, t, out, c)
		if err != nil {
			return err
		}
		if history != "" {
			done, note = doneMade, history
		}
	case at.Incarnation != t.Incarnation:
		note += fmt.Sprintf("; it was recreated after the backup (incarnation %d, previously %d)", at.Incarnation, t.Incarnation)
		fallthrough
	default:
		p.attachHistory(ctx, out, c)
	}
	before := func(context.Context) error {
		if out.restored {
			p.r.records[catalog.Key(t.Namespace, t.Name)].entered = true
		}
		return nil
	}
	p.add("topic", t.Namespace, t.Name, done, step{before: before, after: after, command: func() catalog.Command {
		next := *c
		next.At = p.now()
		return &next
	}}).entry.Note = note
	return nil
}
