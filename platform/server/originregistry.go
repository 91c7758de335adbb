package server

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

const (
	// originStream contains the newest claim of each cluster in the NATS account, and of each pipeline; see admitOutput.
	originStream = "WEIR+origins"
	// originStreamBytes limits the stream if the account requires a limit.
	originStreamBytes = 1 << 20
	originPrefix      = "_weir.origin."
	runningPrefix     = "_weir.running."
	// runningTimeout is how long a controller may take to respond to a copy of its data directory.
	runningTimeout = time.Second
)

// originRegistry implements dirorigin.Registry in an external NATS.
type originRegistry struct {
	conn    *nats.Conn
	js      jetstream.JetStream
	cluster func() string
}

// newOriginRegistry returns a registry in which run is running until the connection is closed.
func newOriginRegistry(conn *nats.Conn, cluster func() string, run string) (*originRegistry, error) {
	js, err := jsdomain.New(conn)
	if err != nil {
		return nil, err
	}
	// The user may not publish to inboxes, so the requests name a reply subject below runningPrefix.
	_, err = conn.Subscribe(runningPrefix+run, func(m *nats.Msg) {
		_ = m.Respond(nil) // without a response, the requester assumes that this process may be running
	})
	return &originRegistry{conn: conn, js: js, cluster: cluster}, err
}

func (r *originRegistry) Read(ctx context.Context) (*dirorigin.Claim, uint64, error) {
	stream, err := r.js.Stream(ctx, originStream)
	var stored *jetstream.RawStreamMsg
	if err == nil {
		stored, err = stream.GetLastMsgForSubject(ctx, originPrefix+r.cluster())
	}
	if errors.Is(err, jetstream.ErrStreamNotFound) || errors.Is(err, jetstream.ErrMsgNotFound) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("read stream %s: %w", originStream, err)
	}
	var claim dirorigin.Claim
	if json.Unmarshal(stored.Data, &claim) != nil || claim.Run == "" {
		return nil, stored.Sequence, nil //nolint:nilerr // a damaged claim proves nothing, and is replaced
	}
	return &claim, stored.Sequence, nil
}

func (r *originRegistry) Write(ctx context.Context, c dirorigin.Claim, version uint64) error {
	data, err := json.Marshal(c)
	if err == nil && version == 0 {
		err = r.createStream(ctx)
	}
	if err == nil {
		_, err = r.js.Publish(ctx, originPrefix+r.cluster(), data, jetstream.WithExpectLastSequencePerSubject(version))
	}
	if err != nil {
		return fmt.Errorf("write to stream %s: %w", originStream, err)
	}
	return nil
}

func (r *originRegistry) createStream(ctx context.Context) error {
	config := jetstream.StreamConfig{
		Name: originStream, Description: "Weir: the data directory in use, by cluster", Subjects: []string{originPrefix + "*"},
		Storage: jetstream.FileStorage, MaxMsgsPerSubject: 1, Replicas: 1,
	}
	create := func(replicas int) error {
		config.Replicas = replicas
		if err := natslimits.CreateStream(ctx, r.js, config, originStreamBytes); !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
			return err
		}
		return nil
	}
	if jsdomain.MayBeClustered(r.conn) && create(3) == nil {
		return nil
	}
	return create(1)
}

func (r *originRegistry) Running(ctx context.Context, run string) (bool, error) {
	_, err := requestRunning(ctx, r.conn, runningPrefix+run, nil)
	if errors.Is(err, nats.ErrNoResponders) {
		return false, nil
	}
	return err == nil, err
}

// requestRunning sends a request to a subject below runningPrefix.
func requestRunning(ctx context.Context, conn *nats.Conn, subject string, data []byte) (*nats.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, runningTimeout)
	defer cancel()
	replies, err := conn.SubscribeSync(runningPrefix + "reply." + rand.Text())
	if err != nil {
		return nil, err
	}
	defer replies.Unsubscribe() //nolint:errcheck // it fails only if the connection is closed
	if err := conn.PublishRequest(subject, replies.Subject, data); err != nil {
		return nil, err
	}
	return replies.NextMsgWithContext(ctx)
}
