package catalog

import (
	"cmp"
	"iter"
	"strings"
)

// Object identifies an object of a namespace as KIND:NAME. Tables, views and materialized views share their names, and have the
// kind "table".
type Object string

// The kinds of objects, in addition to the values of Table.Kind.
const (
	ObjectTable    = "table"
	ObjectPipeline = "pipeline"
	ObjectTopic    = "topic"
	ObjectSecret   = "secret"
	ObjectModule   = "module"
	ObjectSchedule = "schedule"
)

// ObjectOf returns the object with a kind and a name. As in Table.Kind, an empty kind means a table.
func ObjectOf(kind, name string) Object { return Object(cmp.Or(kind, ObjectTable) + ":" + name) }

// Split is the inverse of ObjectOf.
func (o Object) Split() (kind, name string) {
	kind, name, _ = strings.Cut(string(o), ":")
	return kind, name
}

// String returns the kind and the name for messages.
func (o Object) String() string { return strings.Replace(string(o), ":", " ", 1) }

// DefinitionOf returns the persistent table, view, function, model or catalog that an object identifies.
func (s *State) DefinitionOf(namespace string, o Object) (*Table, bool) {
	kind, name := o.Split()
	if kind == ObjectTable {
		kind = ""
	}
	return s.Definition(namespace, kind, name)
}

// Owner records that a project manages an object. Deleting the object deletes the record, so a project never owns a later object
// with the same name.
type Owner struct {
	Namespace string `json:"namespace"`
	Object    Object `json:"object"`
	Project   string `json:"project"`
}

func (o *Owner) key() string { return Key(o.Namespace, string(o.Object)) }

// ProjectOf returns the project that owns an object, or an empty string.
func (s *State) ProjectOf(namespace string, o Object) string {
	if owner, ok := s.owners.get(Key(namespace, string(o))); ok {
		return owner.Project
	}
	return ""
}

// Owners yields the owned objects of a namespace. An empty namespace selects all.
func (s *State) Owners(namespace string) iter.Seq[*Owner] { return values(s.owners, prefix(namespace)) }

// ClaimObjects makes a project the owner of existing objects.
type ClaimObjects struct {
	Namespace string   `json:"namespace"`
	Project   string   `json:"project"`
	Objects   []Object `json:"objects,omitempty"`
}

func (c *ClaimObjects) apply(tx *txn) error { return tx.claim(c.Namespace, c.Project, c.Objects) }

func (tx *txn) claim(namespace, project string, objects []Object) error {
	for _, o := range objects {
		if err := checkName("project", project); err != nil {
			return err
		}
		if !tx.exists(namespace, o) {
			return refuse(ErrNotFound, "project %s cannot own %.200s: it does not exist", project, o)
		}
		if tx.ProjectOf(namespace, o) != project {
			owner := &Owner{Namespace: namespace, Object: o, Project: project}
			tx.owners = tx.owners.with(owner.key(), owner)
			tx.changed(KindChangeSet, namespace)
		}
	}
	return nil
}

func (s *State) exists(namespace string, o Object) (ok bool) {
	switch kind, name := o.Split(); kind {
	case ObjectPipeline:
		_, ok = s.PipelineNamed(namespace, name)
	case ObjectTopic:
		_, ok = s.Topic(namespace, name)
	default:
		_, ok = s.DefinitionOf(namespace, o)
	}
	return ok
}

// releaseDeleted removes the owners of the objects that the transaction has deleted.
func (tx *txn) releaseDeleted(before *State) {
	for _, change := range tx.result.Changes {
		if !change.Deleted || tx.owners.len() == 0 {
			continue
		}
		owner := Owner{}
		if p, ok := before.Pipeline(change.Key); ok && change.Kind == KindPipeline {
			owner.Namespace, owner.Object = p.Namespace, ObjectOf(ObjectPipeline, p.Name)
		} else if t, ok := before.topics.get(change.Key); ok && change.Kind == KindTopic {
			owner.Namespace, owner.Object = t.Namespace, ObjectOf(ObjectTopic, t.Name)
		} else if t, ok := before.tables.get(change.Key); ok && change.Kind == KindTable {
			owner.Namespace, owner.Object = t.Namespace, ObjectOf(t.Kind, t.Name)
		}
		tx.owners = tx.owners.without(owner.key())
	}
}
