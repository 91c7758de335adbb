package jetstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// metadataIncarnation holds the topic's incarnation in the stream's metadata.
const metadataIncarnation = "weir.incarnation"

// DuplicateWindow is JetStream's default for how long a stream deduplicates messages by their Nats-Msg-Id. Topics request no
// window, so the server applies this default, shortened to its duplicate_window limit and to the topic's maximum age.
// Sinks do not depend on the window, because they publish with expected sequences.
const DuplicateWindow = 2 * time.Minute

// formerWindow is what topics had that older versions made.
const formerWindow = 100 * time.Millisecond

// config is the stream of a topic. Plain clients publish to the public subject;
// the transform places the message into its partition before any check, so
// expected sequences are those of the transformed subject.
func (t Topic) config() nats_js.StreamConfig {
	c := nats_js.StreamConfig{
		Name:               t.Stream,
		Description:        "Weir topic " + t.Namespace + "/" + t.Name,
		Subjects:           t.Subjects(),
		Retention:          nats_js.LimitsPolicy,
		Discard:            nats_js.DiscardOld,
		Storage:            nats_js.FileStorage,
		MaxMsgs:            orUnlimited(t.MaxMessages),
		MaxBytes:           orUnlimited(t.MaxBytes),
		MaxAge:             t.MaxAge,
		MaxMsgsPerSubject:  -1,
		Replicas:           t.Replicas,
		AllowAtomicPublish: t.Layout == Records,
		Metadata:           t.streamMetadata(),
	}
	if m := t.Mapping(); t.shard == 0 {
		c.SubjectTransform = &nats_js.SubjectTransformConfig{Source: m.Source, Destination: m.Destination}
	}
	if t.Tiering != nil {
		t.tier(&c)
	}
	return c
}

func orUnlimited(n int64) int64 {
	if n == 0 {
		return -1
	}
	return n
}

// The server may still be at the files of a stream of the same name that was deleted
// a moment ago, and then says that it cannot make its store.
const (
	storeFailed nats_js.ErrorCode = 10049 //nolint:staticcheck // storeTries is a count
	storeTries                    = 5

	// What it says where there are too few servers for a stream's replicas.
	noPeers    nats_js.ErrorCode = 10005
	noReplicas nats_js.ErrorCode = 10074

	// And where all that streams may take of the disk is taken, or promised to others.
	noSpace    nats_js.ErrorCode = 10023
	noStorage  nats_js.ErrorCode = 10047
	storePause                   = 100 * time.Millisecond
)

// ErrSizeRequired reports that the NATS account accepts only topics with a size limit.
var ErrSizeRequired = errors.New("the NATS account requires a size limit; set one with --max-bytes")

// Create creates the topic's streams. An identical existing stream is accepted. A stream that differs is
// ErrTopicExists. If one stream of several fails, Create deletes the others that are empty, so repair a topic shard by shard.
func Create(ctx context.Context, nc *nats.Conn, t Topic) error {
	t = t.Normalize()
	if err := t.Validate(); err != nil {
		return err
	}
	shards := t.Shards()
	for i, shard := range shards { // one after the other, so that NATS places each on the emptiest servers
		err := shard.create(ctx, nc)
		if err == nil {
			continue
		}
		for _, created := range shards[:i] {
			err = errors.Join(err, created.deleteEmpty(context.WithoutCancel(ctx), nc))
		}
		return err
	}
	return nil
}

func (t Topic) create(ctx context.Context, nc *nats.Conn) error {
	js, err := jsdomain.New(nc)
	if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", t.Name, err)
	}
	reopened, err := t.reopen(ctx, nc, js)
	if err == nil && !reopened {
		_, err = js.CreateStream(ctx, t.config())
	}
	for range storeTries {
		var refused *nats_js.APIError
		if !errors.As(err, &refused) || refused.ErrorCode != storeFailed {
			break
		}
		backoff.Sleep(ctx, storePause) // if ctx is done, the next call reports it
		_, err = js.CreateStream(ctx, t.config())
	}
	if errors.Is(err, nats_js.ErrStreamNameAlreadyInUse) {
		err = t.attach(ctx, nc, js)
	}
	if errors.Is(err, nats_js.ErrStreamNameAlreadyInUse) {
		return fmt.Errorf("cannot create topic %s: stream %s: %w; delete the stream or choose another name", t.Name, t.Stream, ErrTopicExists)
	}
	if hasFewServers(err) {
		return fmt.Errorf("cannot create topic %s with %d replicas: %w: %w", t.Name, t.Replicas, ErrFewServers, err)
	}
	if natslimits.SizeRequired(err) {
		return fmt.Errorf("cannot create topic %s: %w: %w", t.Name, ErrSizeRequired, err)
	}
	if refused, ok := errors.AsType[*nats_js.APIError](err); ok && refused.ErrorCode == noStorage {
		err = fmt.Errorf("%w: cannot reserve max_bytes for every topic: %w", ErrFull, err)
	}
	if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", t.Name, err)
	}
	return nil
}

// Clustered tells whether a log may have several servers for the copies of a topic.
func Clustered(nc *nats.Conn) bool { return jsdomain.MayBeClustered(nc) }

// Renew brings the stream of a topic that an older version made to what it would be
// today. What somebody has changed beside Weir stays.
func Renew(ctx context.Context, nc *nats.Conn, t Topic) error {
	t = t.Normalize()
	if t.Streams > 1 {
		return nil // no older version created it
	}
	return t.edit(ctx, nc, func(c map[string]any) bool {
		if c["duplicate_window"] != json.Number(strconv.FormatInt(int64(formerWindow), 10)) || t.MaxAge == formerWindow {
			return false
		}
		delete(c, "duplicate_window") // the server applies its default
		return true
	})
}

// SetLimits changes how long a topic keeps its messages to what t says.
func SetLimits(ctx context.Context, nc *nats.Conn, t Topic) error {
	if err := Verify(ctx, nc, t); err != nil {
		return err
	}
	return t.eachShard(func(shard Topic) error {
		switch s, err := shard.verify(ctx, nc); {
		case err != nil:
			return err
		case shard.Tiering != nil:
			dir, _ := shard.committedRoot()
			return shard.configureTiered(ctx, nc, s, cmp.Or(s.metadata[metadataArchive], dir))
		case s.tiered():
			return fmt.Errorf("stream %s: %w: it is tiered, but the topic is not; add --tiered", shard.Stream, ErrUnfit)
		}
		return shard.edit(ctx, nc, func(c map[string]any) bool {
			c["max_age"], c["max_bytes"], c["max_msgs"] = shard.MaxAge, orUnlimited(shard.MaxBytes), orUnlimited(shard.MaxMessages)
			delete(c, "duplicate_window") // the server applies its default
			return true
		})
	})
}

// edit changes settings of a topic's stream and leaves all others as they are, those
// too that only a newer server knows. change says whether there is anything to do.
func (t Topic) edit(ctx context.Context, nc *nats.Conn, change func(config map[string]any) bool) error {
	var found struct {
		apiError
		Config json.RawMessage `json:"config"`
	}
	err := request(ctx, nc, "STREAM.INFO."+t.Stream, nil, &found)
	if t.Late && found.notFound() {
		return nil // it is made as the topic is then
	}
	if err == nil && found.Error != nil {
		err = found.Error
	}
	config := map[string]any{}
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(found.Config))
		d.UseNumber()
		err = d.Decode(&config)
	}
	if err == nil && !change(config) {
		return nil
	}
	var answer apiError
	if err == nil {
		err = request(ctx, nc, "STREAM.UPDATE."+t.Stream, config, &answer)
	}
	if err == nil && answer.Error != nil {
		err = answer.Error
		if answer.Error.ErrorCode == noStorage {
			err = fmt.Errorf("%w: cannot reserve max_bytes for every topic: %w", ErrFull, err)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot update stream %s of topic %s: %w", t.Stream, t.Name, err)
	}
	return nil
}

// Delete removes the topic's streams. It ignores streams that do not exist, and returns ErrNotOwner for foreign ones.
func Delete(ctx context.Context, nc *nats.Conn, t Topic) error {
	return t.eachShard(func(shard Topic) error {
		js, err := jsdomain.New(nc)
		if err == nil {
			err = shard.deleteOwn(ctx, nc, js)
		}
		if err != nil && !errors.Is(err, nats_js.ErrStreamNotFound) {
			return fmt.Errorf("cannot delete topic %s: %w", t.Name, err)
		}
		shard.withdrawAnnouncement(ctx, nc)
		return nil
	})
}

// state is what the checks of sources and sinks need to know of a stream.
type state struct {
	incarnation uint64
	first, last uint64
	messages    uint64
	deleted     uint64 // messages that are gone from between others
	bytes       uint64
	metadata    map[string]string
	forgets     bool   // its limits remove messages
	atomic      bool   // it allows atomic batches
	largest     int64  // message that it takes; 0: no limit of its own
	created     int64  // when the stream was made, in nanoseconds
	lastStored  int64  // when the message at last was, in nanoseconds
	leader      string // empty if the stream has one replica, or during an election, when a stale replica can answer
	server      string // the leader's name even if there is one copy; empty outside a cluster
	replicas    int
	window      time.Duration         // of deduplication by message ID
	maxAge      time.Duration         // 0: unlimited
	maxBytes    int64                 // -1: unlimited
	archive     *topicarchive.Archive // set by logInfo if the stream is tiered
	behind      int                   // copies that are not there or not up to date
}

// dropped tells whether the stream can have lost anything behind a sequence. As long as
// it has not, no count of messages is a reason to fail.
func (s state) dropped(behind uint64) bool {
	if s.archive != nil { // it records what expires, and compaction invalidates all counts
		return s.deleted > 0 && s.archive.Compaction.Through == 0
	}
	return s.first > behind+1 || s.deleted > 0
}

// streamInfo asks the stream's leader and checks that the stream is fit.
func (t Topic) streamInfo(ctx context.Context, nc *nats.Conn) (state, error) {
	asked := time.Now()
	answer, err := streams.ask(ctx, nc, t.Stream)
	if err != nil {
		return state{}, fmt.Errorf("cannot look up stream %s: %w", t.Stream, err)
	}
	switch {
	case answer.notFound():
		return state{}, fmt.Errorf("stream %s of topic %s: %w", t.Stream, t.Name, ErrNoTopic)
	case answer.Error != nil:
		return state{}, fmt.Errorf("cannot look up stream %s: %w", t.Stream, t.explainOffline(ctx, nc, answer.Error))
	}
	if err := t.fit(answer.Config); err != nil {
		return state{}, err
	}
	// Absent or damaged metadata is incarnation 0, which no topic has.
	incarnation, _ := strconv.ParseUint(answer.Config.Metadata[metadataIncarnation], 10, 64)
	s := answer.State
	out := state{
		incarnation: incarnation, first: s.FirstSeq, last: s.LastSeq, messages: s.Msgs, deleted: uint64(s.NumDeleted), bytes: s.Bytes,
		metadata: answer.Config.Metadata, forgets: answer.Config.MaxAge > 0 || answer.Config.Discard == nats_js.DiscardOld && (answer.Config.MaxBytes > 0 || answer.Config.MaxMsgs > 0), largest: max(int64(answer.Config.MaxMsgSize), 0),
		created: answer.Created.UnixNano(), lastStored: s.LastTime.UnixNano(), replicas: max(answer.Config.Replicas, 1), atomic: answer.Config.AllowAtomicPublish,
		window: answer.Config.Duplicates, maxAge: answer.Config.MaxAge, maxBytes: answer.Config.MaxBytes,
	}
	if incarnation == t.Incarnation {
		t.watch(nc).observe(out, asked)
	}
	if answer.Cluster != nil && answer.Cluster.Name != "" {
		out.server = answer.Cluster.Leader
	}
	if answer.Config.Replicas > 1 && answer.Cluster != nil {
		out.leader = answer.Cluster.Leader
		for _, one := range answer.Cluster.Replicas {
			if one.Offline || !one.Current {
				out.behind++
			}
		}
	}
	return out, nil
}

// fit refuses streams from which messages may go missing in the middle, or
// which place records otherwise than our clients do.
func (t Topic) fit(c nats_js.StreamConfig) error {
	why := ""
	switch {
	case c.Retention != nats_js.LimitsPolicy:
		why = fmt.Sprintf("its retention policy is %s, but a topic requires limits", c.Retention)
	case c.MaxMsgsPerSubject > 0:
		why = fmt.Sprintf("it is limited to %d messages per subject, but a topic must not have such a limit", c.MaxMsgsPerSubject)
	case c.Discard != nats_js.DiscardOld && c.Metadata[metadataArchive] == "":
		why = "it discards new messages when full, but a topic must discard old ones"
	case c.AllowRollup:
		why = "it allows roll-ups, which delete messages and are not supported for topics"
	case t.shard > 0:
		why = t.shardMismatch(c.Subjects, c.SubjectTransform != nil)
	case c.SubjectTransform == nil || *c.SubjectTransform != *t.config().SubjectTransform:
		why = fmt.Sprintf("its subject transform is not %s -> %s", t.config().SubjectTransform.Source, t.config().SubjectTransform.Destination)
	}
	if why == "" {
		return nil
	}
	return fmt.Errorf("stream %s of topic %s: %w: %s", t.Stream, t.Name, ErrUnfit, why)
}

// Verify checks that the topic's streams are there, fit, and of the topic's incarnation.
func Verify(ctx context.Context, nc *nats.Conn, t Topic) error {
	_, err := Check(ctx, nc, t)
	return err
}

func (t Topic) verify(ctx context.Context, nc *nats.Conn) (state, error) {
	s, err := t.streamInfo(ctx, nc)
	if t.Late && errors.Is(err, ErrNoTopic) {
		return t.unmade(), nil
	}
	if err != nil {
		return s, err
	}
	if s.incarnation != t.Incarnation {
		return s, fmt.Errorf("stream %s of topic %s: %w: the stream was deleted and recreated (its ID is %d, expected %d)",
			t.Stream, t.Name, ErrUnfit, s.incarnation, t.Incarnation)
	}
	return s, nil
}
