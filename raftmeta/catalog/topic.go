package catalog

import (
	"cmp"
	"fmt"
	"time"
)

// MaxPartitions bounds a topic: it is the number of key groups, so more could not be read side by side.
const MaxPartitions = 256

// Layout says what a message of a topic is.
type Layout string

// The layouts: a stored frame of many records a message, or one record a message for outside readers.
const (
	LayoutFrames  Layout = "frames"
	LayoutRecords Layout = "records"
)

// Retention bounds what a topic keeps; zero means no bound.
type Retention struct {
	MaxAgeMs    int64 `json:"max_age_ms,omitempty"`
	MaxBytes    int64 `json:"max_bytes,omitempty"`
	MaxMessages int64 `json:"max_messages,omitempty"`
}

// Topic is a named log. It maps to a stream and a subject prefix, so that topics
// may later share streams. The incarnation is never given again, also not to a
// topic that is deleted and made anew: a position in the old one is told from one in the new.
type Topic struct {
	Namespace   string    `json:"namespace"`
	Name        string    `json:"name"`
	Incarnation uint64    `json:"incarnation"`
	Partitions  int       `json:"partitions"`
	Layout      Layout    `json:"layout"`
	Stream      string    `json:"stream"`
	Subject     string    `json:"subject"` // producers publish to <subject>.<key>
	Replicas    int       `json:"replicas"`
	Retention   Retention `json:"retention"`
	System      string    `json:"system,omitempty"` // why it exists, if no user made it: dead_letter, ingress
	// Origin is the cluster of whose backup it was restored: positions of that one hold in it, if they are of its incarnation.
	Origin  string `json:"origin,omitempty"`
	Created int64  `json:"created"`
	Changed uint64 `json:"changed"`
	// Begins is what is read in place of the topic's records up to some sequence; nil: these.
	Begins *Beginning `json:"begins,omitempty"`
	// Streams is the number of streams that share the partitions, if there are several. Stream is then the prefix of
	// their names.
	Streams int      `json:"streams,omitempty"`
	Tiering *Tiering `json:"tiering,omitempty"`
}

// Beginning is a topic whose records another one begins with: the result of a query, built anew.
type Beginning struct {
	Topic       string `json:"topic"` // of the same namespace
	Stream      string `json:"stream"`
	Incarnation uint64 `json:"incarnation"`
	After       uint64 `json:"after"` // its own records go on behind this sequence
}

// CreateTopic makes a topic; Result.Number is its incarnation. An empty Stream
// or Subject is derived: the stream from namespace, name and incarnation, the
// subject from the name, after "<namespace>:" outside the default namespace.
type CreateTopic struct {
	At         int64     `json:"at"`
	Namespace  string    `json:"namespace"`
	Name       string    `json:"name"`
	Partitions int       `json:"partitions"`
	Layout     Layout    `json:"layout"`
	Stream     string    `json:"stream,omitempty"`
	Subject    string    `json:"subject,omitempty"`
	Replicas   int       `json:"replicas,omitempty"`
	Retention  Retention `json:"retention"`
	System     string    `json:"system,omitempty"`
	// Origin, Incarnation and Above are of a restore from another cluster's backup: a stream that is
	// there keeps its incarnation, and a new one is above all that the other cluster gave.
	Origin      string `json:"origin,omitempty"`
	Incarnation uint64 `json:"incarnation,omitempty"`
	Above       uint64 `json:"above,omitempty"`
	// Begins comes with a restore, too.
	Begins  *Beginning `json:"begins,omitempty" `
	Streams int        `json:"streams,omitempty"`
	Tiering *Tiering   `json:"tiering,omitempty"`
}

// MaxIncarnation bounds the incarnations that a restore may bring.
const MaxIncarnation = 1 << 48

func (c *CreateTopic) apply(tx *txn) error {
	what := "create topic " + c.Name
	if err := tx.Settings.checkTopicName(c.Name); err != nil {
		return err
	}
	if err := tx.requireNamespace(what, c.Namespace); err != nil {
		return err
	}
	if old, ok := tx.Topic(c.Namespace, c.Name); ok {
		return refuse(ErrExists, "%s: a topic with this name exists (partitions: %d, created at %s)", what, old.Partitions,
			time.UnixMicro(old.Created).UTC().Format(time.RFC3339))
	}
	if c.Partitions < 1 || c.Partitions > MaxPartitions {
		return refuse(ErrInvalid, "%s: partition count %d is out of range (1 to %d)", what, c.Partitions, MaxPartitions)
	}
	if c.Streams < 0 || c.Streams > c.Partitions {
		return refuse(ErrInvalid, "%s: stream count %d must be between 1 and the number of partitions (%d)", what, c.Streams, c.Partitions)
	}
	if c.Layout != LayoutFrames && c.Layout != LayoutRecords {
		return refuse(ErrInvalid, "%s: invalid layout %q; use %s or %s", what, c.Layout, LayoutFrames, LayoutRecords)
	}
	if err := cmp.Or(c.Retention.check(what), c.Tiering.check(what, c.Retention)); err != nil {
		return err
	}
	if c.Tiering != nil && tx.HasArchive(c.Tiering.ID) {
		return refuse(ErrConflict, "%s: archive %s belongs to another topic", what, c.Tiering.ID)
	}
	if c.Replicas < 0 || c.Replicas > 5 {
		return refuse(ErrInvalid, "%s: replica count %d is out of range (1 to 5)", what, c.Replicas)
	}
	if err := checkLengths(what, c.Stream, c.Subject, c.System); err != nil {
		return err
	}
	if c.System == "" { // pipelines must not fail for the topics that Weir creates for them
		if err := tx.reserve(what, c.Namespace, 0, c.Retention.MaxBytes); err != nil {
			return err
		}
	}
	incarnation, err := c.incarnation(tx, what)
	if err != nil {
		return err
	}
	t := &Topic{
		Namespace: c.Namespace, Name: c.Name, Incarnation: incarnation, Partitions: c.Partitions, Layout: c.Layout,
		Stream: c.Stream, Subject: c.Subject, Replicas: max(c.Replicas, 1), Retention: c.Retention, System: c.System,
		Origin: c.Origin, Created: c.At, Changed: tx.Revision, Begins: c.Begins, Streams: c.Streams, Tiering: c.Tiering,
	}
	if t.Stream == "" {
		t.Stream = fmt.Sprintf("%s-%s-%d", t.Namespace, t.Name, t.Incarnation)
	}
	if t.Subject == "" {
		t.Subject = t.Name
		if t.Namespace != DefaultNamespace {
			t.Subject = t.Namespace + ":" + t.Name
		}
	}
	if other, ok := tx.subjects.get(t.Subject); ok {
		return refuse(ErrConflict, "%s: subject %q belongs to topic %s", what, t.Subject, other)
	}
	tx.topics, tx.subjects = tx.topics.with(Key(c.Namespace, c.Name), t), tx.subjects.with(t.Subject, Key(c.Namespace, c.Name))
	tx.result.Number = t.Incarnation
	tx.changed(KindTopic, Key(c.Namespace, c.Name))
	return nil
}

// incarnation numbers the topic. No number that it knows of is given again.
func (c *CreateTopic) incarnation(tx *txn, what string) (uint64, error) {
	if c.Origin == "" {
		if c.Incarnation != 0 || c.Above != 0 || c.Begins != nil {
			return 0, refuse(ErrInvalid, "%s: a topic's incarnation number (which distinguishes it from earlier topics with the same name) can be specified only when restoring from a backup", what)
		}
		tx.counters.Incarnation++
		return tx.counters.Incarnation, nil
	}
	if err := checkName("cluster", c.Origin); err != nil {
		return 0, err
	}
	if c.Incarnation > MaxIncarnation || c.Above > MaxIncarnation {
		return 0, refuse(ErrInvalid, "%s: the topic's incarnation number exceeds the maximum of %d", what, uint64(MaxIncarnation))
	}
	tx.counters.Incarnation = max(tx.counters.Incarnation, c.Above, c.Incarnation)
	if c.Incarnation != 0 {
		return c.Incarnation, nil
	}
	tx.counters.Incarnation++
	return tx.counters.Incarnation, nil
}

// Incarnations is the highest incarnation that was ever given.
func (s *State) Incarnations() uint64 { return s.counters.Incarnation }

// SetTopicRetention changes what a topic keeps.
type SetTopicRetention struct {
	At        int64     `json:"at"`
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	Retention Retention `json:"retention"`
	// Tiering enables tiering or changes its settings, unless it is nil.
	Tiering *Tiering `json:"tiering,omitempty"`
}

func (c *SetTopicRetention) apply(tx *txn) error {
	what := "set retention of topic " + c.Name
	t, ok := tx.Topic(c.Namespace, c.Name)
	if !ok {
		return refuse(ErrNotFound, "%s: the topic does not exist", what)
	}
	tiering := t.Tiering.withSettings(c.Tiering)
	if err := cmp.Or(c.Retention.check(what), tiering.check(what, c.Retention)); err != nil {
		return err
	}
	if t.Retention == c.Retention && c.Tiering == nil {
		return nil
	}
	if err := tx.reserve(what, c.Namespace, t.Retention.MaxBytes, c.Retention.MaxBytes); err != nil {
		return err
	}
	next := *t
	next.Retention, next.Tiering, next.Changed = c.Retention, tiering, tx.Revision
	tx.topics = tx.topics.with(Key(c.Namespace, c.Name), &next)
	tx.changed(KindTopic, Key(c.Namespace, c.Name))
	return nil
}

// DeleteTopic removes a topic. Incarnation, when set, must be the topic's.
type DeleteTopic struct {
	At          int64  `json:"at"`
	Namespace   string `json:"namespace"`
	Name        string `json:"name"`
	Incarnation uint64 `json:"incarnation,omitempty"`
}

func (c *DeleteTopic) apply(tx *txn) error {
	t, ok := tx.Topic(c.Namespace, c.Name)
	if !ok {
		return refuse(ErrNotFound, "cannot delete topic %s: the topic does not exist", c.Name)
	}
	if c.Incarnation != 0 && c.Incarnation != t.Incarnation {
		return refuse(ErrStale, "cannot delete topic %s: it is a different topic with the same name (incarnation %d, expected %d)", c.Name, t.Incarnation, c.Incarnation)
	}
	tx.topics, tx.subjects = tx.topics.without(Key(c.Namespace, c.Name)), tx.subjects.without(t.Subject)
	if t.Tiering != nil {
		tx.deletedUIDs = tx.deletedUIDs.with(t.Tiering.ID, t.Tiering.ID)
	}
	tx.deleted(KindTopic, Key(c.Namespace, c.Name))
	return nil
}

func (r Retention) check(what string) error {
	if r.MaxAgeMs < 0 || r.MaxBytes < 0 || r.MaxMessages < 0 {
		return refuse(ErrInvalid, "%s: a limit must not be negative; 0 means no limit", what)
	}
	return nil
}
