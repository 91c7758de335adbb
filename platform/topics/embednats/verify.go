package embednats

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/verification"
)

const (
	// maxVerifications limits the concurrent checks, each of which holds a block in memory.
	maxVerifications = 2
	// confirmAfter is the pause before a second check, because a write, a failed write or a rollback of a replica can look like damage.
	confirmAfter = 100 * time.Millisecond
)

// verifyName returns the name under which the server receives verification requests.
func (g *storeGuard) verifyName() string {
	if g.options.Cluster == nil {
		return ""
	}
	return g.launcher.get().Name()
}

// serveVerification responds to the requests of package verification until ctx ends.
func (s *Server) serveVerification(ctx context.Context) error {
	verifier, requests := storecheck.NewVerifier(), make(chan *nats.Msg)
	for range maxVerifications {
		s.background.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case m := <-requests:
					var r verification.Request
					if json.Unmarshal(m.Data, &r) == nil {
						respond(m, s.guard.verify(ctx, verifier, r))
					}
				}
			}
		})
	}
	s.background.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case stream := <-s.guard.log.unreadable: // the server reports any damage
				_, _ = verification.AskAll(ctx, s.disk, s.guard.verifyName(), verification.Request{Stream: stream, To: math.MaxUint64})
			}
		}
	})
	_, err := s.disk.Subscribe(verification.Subject(s.guard.verifyName()), func(m *nats.Msg) {
		select {
		case requests <- m:
		case <-ctx.Done():
		}
	})
	_, probeErr := s.disk.Subscribe(verification.ProbeSubject, func(m *nats.Msg) { respond(m, nil) })
	_, reportErr := s.disk.Subscribe(reportSubject, func(m *nats.Msg) { respond(m, s.storeReport()) })
	return errors.Join(err, probeErr, reportErr, s.disk.Flush())
}

func respond(m *nats.Msg, response any) {
	if data, err := json.Marshal(response); err == nil {
		_ = m.Respond(data) // the client retries
	}
}

func (g *storeGuard) verify(ctx context.Context, v *storecheck.Verifier, r verification.Request) (response verification.Response) {
	store, state := storecheck.Stream(g.dir, r.Stream), g.streamStore(r.Stream)
	damage := g.known()[store]
	open, started := g.openStream(store, state)
	switch {
	case damage != nil:
	case state == nil || !started:
		return verification.Response{Error: "the stream is not open on this server"}
	case state.Type() != server.FileStorage:
		return verification.Response{Through: r.To, End: true}
	default:
		var err error
		want := storecheck.Range{From: r.From, To: r.To}
		if open.Quick = r.Quick; !r.Since.IsZero() {
			want.From = min(max(want.From, state.GetSeqFromTime(r.Since)), want.To)
		}
		if response.Through, response.End, err = v.Check(open, want); err != nil && backoff.Sleep(ctx, confirmAfter) {
			response.Through, response.End, err = v.Check(open, want)
		}
		if err == nil {
			return response
		}
		if !errors.As(err, &damage) || g.log.writeFailed.Load() || g.streamStore(r.Stream) != state || !store.Exists() {
			return verification.Response{Error: err.Error()}
		}
		g.report(store, damage)
	}
	config, _ := store.Config()
	if config.Replicas > 1 {
		_ = g.launcher.get().JetStreamStepdownStream(server.DEFAULT_GLOBAL_ACCOUNT, r.Stream) // fails unless this server leads the stream
	}
	return verification.Response{Damage: damage.Cause, Replicated: config.Replicas > 1}
}
