package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
)

// metadataOwner is the key in a stream's metadata whose value is the ID of the cluster that may delete the stream.
const metadataOwner = "weir.cluster"

// deleteTimeout limits the time from the check of a stream's owner to the end of its deletion.
const deleteTimeout = 3 * apiTimeout

// ErrNotOwner is returned by Delete for a stream that it did not delete, because the stream belongs to another cluster or
// another topic.
var ErrNotOwner = errors.New("the stream does not belong to this topic")

// streamMetadata returns the metadata of a new stream.
func (t Topic) streamMetadata() map[string]string {
	metadata := map[string]string{metadataIncarnation: strconv.FormatUint(t.Incarnation, 10)}
	if t.Owner != "" {
		metadata[metadataOwner] = t.Owner
	}
	return metadata
}

// owns reports whether a stream with the given owner is this cluster's. Released versions and late topics record no owner.
func (t Topic) owns(owner string) bool {
	if owner == "" {
		return !t.Inherited
	}
	return owner == t.Owner || owner == t.FormerOwner
}

func (t Topic) errForeign(owner string) error {
	if owner == "" {
		return fmt.Errorf("%w: stream %s belongs to the original of this data directory", ErrNotOwner, t.Stream)
	}
	return fmt.Errorf("%w: stream %s belongs to cluster %s", ErrNotOwner, t.Stream, owner)
}

// attach accepts an existing stream that differs from the topic's only in its owner, and in its duplicate window and its first
// sequence, which depend on how it was created. None of them changes.
func (t Topic) attach(ctx context.Context, nc *nats.Conn, js nats_js.JetStream) error {
	existing, err := js.Stream(ctx, t.Stream)
	if err != nil {
		return err
	}
	if t.abandoned(existing.CachedInfo()) {
		if err = t.deleteAbandoned(ctx, nc, js); err == nil {
			_, err = js.CreateStream(ctx, t.config())
		}
		return err
	}
	t.Owner = existing.CachedInfo().Config.Metadata[metadataOwner]
	config := t.config()
	config.Duplicates, config.FirstSeq = existing.CachedInfo().Config.Duplicates, existing.CachedInfo().Config.FirstSeq
	_, err = js.CreateStream(ctx, config)
	return err
}

// abandoned reports whether this cluster created a stream for an earlier topic, and it has never had a message. A creation that
// times out can leave such a stream behind.
func (t Topic) abandoned(s *nats_js.StreamInfo) bool {
	incarnation, err := strconv.ParseUint(s.Config.Metadata[metadataIncarnation], 10, 64)
	return err == nil && incarnation < t.Incarnation && t.Owner != "" && s.Config.Metadata[metadataOwner] == t.Owner && s.State.LastSeq == 0
}

// deleteAbandoned deletes the stream if its current leader confirms that it is abandoned; see confirmState.
func (t Topic) deleteAbandoned(ctx context.Context, nc *nats.Conn, js nats_js.JetStream) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if err := t.purge(ctx, nc, 1); err != nil {
		return err
	}
	existing, err := js.Stream(ctx, t.Stream)
	if err != nil {
		return err
	}
	switch info := existing.CachedInfo(); {
	case info.Cluster != nil && info.Config.Replicas > 1 && info.Cluster.Leader == "":
		return errNoLeader
	case !t.abandoned(info):
		return nil
	}
	return js.DeleteStream(ctx, t.Stream)
}

// deleteOwn deletes the stream of one shard if this cluster owns it, and it is not a later one with the same name, which
// an older catalog does not know.
func (t Topic) deleteOwn(ctx context.Context, nc *nats.Conn, js nats_js.JetStream) error {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	existing, err := js.Stream(ctx, t.Stream)
	if errors.As(t.explainOffline(ctx, nc, err), new(*DamageError)) { // an embedded server has only this cluster's streams
		return js.DeleteStream(ctx, t.Stream)
	}
	if err != nil {
		return err
	}
	metadata := existing.CachedInfo().Config.Metadata
	switch owner, incarnation := metadata[metadataOwner], metadata[metadataIncarnation]; {
	case !t.owns(owner):
		return t.errForeign(owner)
	case incarnation != strconv.FormatUint(t.Incarnation, 10):
		return fmt.Errorf("%w: stream %s has the incarnation %q, expected %d", ErrNotOwner, t.Stream, incarnation, t.Incarnation)
	}
	return js.DeleteStream(ctx, t.Stream)
}

// CheckMayLimit returns ErrNotOwner if one of t's retention limits is lower than that of a stream of another cluster.
func CheckMayLimit(ctx context.Context, nc *nats.Conn, t Topic) error {
	lower := func(limit int64, existing any) bool {
		text, _ := existing.(json.Number)
		n, _ := text.Int64()
		return limit > 0 && (n <= 0 || limit < n)
	}
	return t.eachShard(func(shard Topic) error {
		var foreign error
		err := shard.edit(ctx, nc, func(config map[string]any) bool {
			metadata, _ := config["metadata"].(map[string]any)
			if owner, _ := metadata[metadataOwner].(string); !t.owns(owner) &&
				(lower(int64(shard.MaxAge), config["max_age"]) || lower(shard.MaxBytes, config["max_bytes"]) || t.Tiering != nil) {
				foreign = shard.errForeign(owner)
			}
			return false
		})
		return errors.Join(err, foreign)
	})
}

// Claim records t.Owner in the topic's streams that have no owner, and with takeover also in those that have another one.
func Claim(ctx context.Context, nc *nats.Conn, t Topic, takeover bool) error {
	return t.eachShard(func(shard Topic) error {
		return shard.edit(ctx, nc, func(config map[string]any) bool {
			metadata, _ := config["metadata"].(map[string]any)
			owner, owned := metadata[metadataOwner]
			if metadata[metadataIncarnation] != strconv.FormatUint(t.Incarnation, 10) || owner == t.Owner || (owned || t.Inherited) && !takeover {
				return false
			}
			metadata[metadataOwner] = t.Owner
			return true
		})
	})
}
