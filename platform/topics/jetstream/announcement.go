package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

// The current root of each archive is the last message on its subject in a shared stream. The topic's own metadata would be
// simpler, but NATS does not update that atomically, so a crash during an update hides the stream.
const (
	announcementStream = "WEIR+archives"
	announcementRoot   = "weir.a."
	announcementBytes  = 4 << 20 // if the account requires a limit
)

// announcement is the root that readers use.
type announcement struct {
	dir, name string
	sequence  uint64 // of its message, or 0
}

func (a announcement) subject() string {
	return announcementRoot + strings.ReplaceAll(path.Clean(a.dir), "/", ".")
}

// announced returns the announcement of a tiered stream. It covers everything that was trimmed when s was requested.
func (s state) announced(ctx context.Context, nc *nats.Conn) (a announcement, err error) {
	a.dir, a.name = path.Split(s.metadata[metadataArchive])
	m, _, err := Topic{Stream: announcementStream}.message(ctx, nc, messageQuery{Last: a.subject()})
	a.name, a.sequence = max(a.name, string(m.Data)), m.Sequence
	return a, err
}

// announce replaces the announced root with a later one.
func (t Topic) announce(ctx context.Context, nc *nats.Conn, s state, previous announcement, name string) error {
	_, err := storeAfter(ctx, nc, previous.subject(), previous.sequence, []byte(name))
	if errors.Is(err, ErrNoTopic) {
		if err = createAnnouncements(ctx, nc, s.replicas); err == nil {
			_, err = storeAfter(ctx, nc, previous.subject(), 0, []byte(name))
		}
	}
	if rejected, ok := errors.AsType[*nats_js.APIError](err); errors.Is(err, ErrFull) || ok && (rejected.ErrorCode == noStorage || rejected.ErrorCode == noPeers) {
		return t.configureTiered(ctx, nc, s, previous.dir+name) // trimming must not wait for room or for a third server
	}
	if err != nil {
		return fmt.Errorf("write to stream %s: %w", announcementStream, err)
	}
	return nil
}

// createAnnouncements fails while a server is down if the topic has three replicas, because all tiered topics would depend on one server.
func createAnnouncements(ctx context.Context, nc *nats.Conn, topicReplicas int) error {
	js, err := jsdomain.New(nc)
	if err != nil {
		return err
	}
	config := nats_js.StreamConfig{
		Name: announcementStream, Description: "Weir: the current version of each tiered topic's history", Subjects: []string{announcementRoot + ">"},
		Storage: nats_js.FileStorage, Replicas: sharedReplicas, MaxMsgsPerSubject: 1,
	}
	err = natslimits.CreateStream(ctx, js, config, announcementBytes)
	if hasFewServers(err) && topicReplicas < config.Replicas {
		config.Replicas = 1
		err = natslimits.CreateStream(ctx, js, config, announcementBytes)
	}
	return err
}

// withdrawAnnouncement removes the message of a deleted shard. After a failure, it merely takes up space.
func (t Topic) withdrawAnnouncement(ctx context.Context, nc *nats.Conn) {
	if t.Tiering != nil {
		dir, _ := t.committedRoot()
		_ = request(ctx, nc, "STREAM.PURGE."+announcementStream, map[string]string{"filter": announcement{dir: dir}.subject()}, &apiError{})
	}
}

// reopen creates the missing stream of a shard that has an archive, and reports whether it did. NATS may still have its
// messages, as after a crash during an update. Creating the stream with its first sequence would purge them, so reopen creates
// it without that, and without its subjects until it starts after the archive.
func (t Topic) reopen(ctx context.Context, nc *nats.Conn, js nats_js.JetStream) (bool, error) {
	config := t.config()
	if config.FirstSeq == 0 || t.Tiering.Complete {
		return false, nil
	}
	first := config.FirstSeq
	config.FirstSeq = 0
	closed := config
	closed.Subjects, closed.SubjectTransform = []string{t.root() + "reopened." + strconv.Itoa(t.first())}, nil
	stream, err := js.CreateStream(ctx, closed)
	if err == nil && stream.CachedInfo().State.LastSeq == 0 {
		config.FirstSeq, err = first, t.purge(ctx, nc, first)
	}
	if err != nil {
		return false, err
	}
	_, err = js.UpdateStream(ctx, config)
	return true, err
}

// configureTiered gives a shard's stream the settings of a tiered one, and the location of its archive.
func (t Topic) configureTiered(ctx context.Context, nc *nats.Conn, s state, location string) error {
	// A lower limit waits until the stream fits, because it would reject all messages, and older servers would delete some.
	limit := orUnlimited(t.localLimit())
	if limit > 0 && int64(s.bytes) > limit/2 && (s.maxBytes <= 0 || s.maxBytes > limit) {
		limit = s.maxBytes
	}
	if s.metadata[metadataArchive] >= location && s.maxBytes == limit && !s.forgets {
		return nil
	}
	if !s.tiered() { // a stream with a size limit is normally full
		limit = -1
	}
	var changed error
	err := t.edit(ctx, nc, func(c map[string]any) bool {
		metadata, _ := c["metadata"].(map[string]any)
		current, _ := metadata[metadataArchive].(string)
		if metadata[metadataIncarnation] != s.metadata[metadataIncarnation] {
			changed = fmt.Errorf("stream %s: %w", t.Stream, ErrOvertaken)
			return false
		}
		metadata[metadataArchive] = max(current, location)
		c["discard"], c["max_age"], c["max_msgs"], c["max_bytes"] = "new", 0, -1, limit
		return true
	})
	return cmp.Or(err, changed)
}
