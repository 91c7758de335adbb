package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/base/tick"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// Clusters that share an external NATS must not run the same pipeline, as after the restore of a backup whose cluster is still
// running. For each pipeline name, originStream contains the ID of the cluster that has started it last. Before an attempt
// starts, its worker asks the controllers of that cluster whether they still run the pipeline with the same destination. The
// attempt then fails, or takes the claim. See ADR 118.

const (
	outputClaimPrefix = originPrefix + "pipeline-"
	// outputQuestionPrefix is followed by the ID of the cluster whose controllers respond.
	outputQuestionPrefix = runningPrefix + "cluster-"
	// maxClaimRaces limits how often a worker reads a claim again that another one has replaced.
	maxClaimRaces = 5
	// outputWatchEvery is how often a controller checks for a new cluster ID or a reconnection. The check sends no request.
	outputWatchEvery = time.Second
	stillRunning     = "running"
)

// errRunsElsewhere means that another cluster runs a pipeline.
var errRunsElsewhere = errors.New("another cluster on the same NATS runs it with the same destination, so the output would be duplicated")

// outputQuestion asks whether a cluster runs a pipeline that writes to any of some destinations.
type outputQuestion struct {
	Namespace    string   `json:"namespace"`
	Name         string   `json:"name"`
	Destinations []string `json:"destinations"`
}

func destinationsOf(g *jobgraph.Graph) (digests []string) {
	for _, o := range g.Operators() {
		if c := lineage.ConnectorOf(o); o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID) && !c.SinkCapabilities().Discards {
			digests = append(digests, lineage.Fingerprint(c.Address(), c.Location()))
		}
	}
	return digests
}

// admitOutput returns a permanent error if another cluster runs a pipeline. An unavailable NATS does not delay a pipeline,
// which may not use it; watchOutputClaims repeats the check.
func (e *executor) admitOutput(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph) error {
	q := outputQuestion{p.Namespace, p.Name, destinationsOf(g)}
	if e.nats.embedded || p.Hidden() || len(q.Destinations) == 0 || !e.nats.conn.IsConnected() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, quickClaimTimeout)
	defer cancel()
	err := e.claimOutput(ctx, q)
	if errors.Is(err, errRunsElsewhere) {
		return fmt.Errorf("cannot start pipeline %s: %w; stop it in that cluster, and then resume it here: %w", p.Name, err, connector.ErrPermanent)
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) { // the embedded NATS of a controller has no claims
		e.log().Debug("cannot check whether another cluster runs the pipeline", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
	}
	return nil
}

func (e *executor) claimOutput(ctx context.Context, q outputQuestion) error {
	js, err := jsdomain.New(e.nats.conn)
	if err != nil {
		return err
	}
	stream, err := js.Stream(ctx, originStream)
	if err != nil {
		return err
	}
	self, subject := e.cluster.claimant(), outputClaimPrefix+dirorigin.Digest(catalog.Key(q.Namespace, q.Name))
	for range maxClaimRaces {
		var version uint64
		switch claim, err := stream.GetLastMsgForSubject(ctx, subject); {
		case errors.Is(err, jetstream.ErrMsgNotFound):
		case err != nil || string(claim.Data) == self:
			return err
		default:
			if err := e.nats.askClaimant(ctx, string(claim.Data), q); err != nil {
				return err
			}
			version = claim.Sequence
		}
		if _, err = js.Publish(ctx, subject, []byte(self), jetstream.WithExpectLastSequencePerSubject(version)); err == nil {
			break
		}
	}
	return err
}

// askClaimant returns errRunsElsewhere if a cluster confirms that it runs a pipeline. A cluster that does not respond loses its
// claim, and notices that when it returns.
func (c *natsClient) askClaimant(ctx context.Context, claimant string, q outputQuestion) error {
	question, err := json.Marshal(q)
	if err != nil {
		return err
	}
	if reply, _ := requestRunning(ctx, c.conn, outputQuestionPrefix+claimant, question); reply != nil && string(reply.Data) == stillRunning {
		return errRunsElsewhere
	}
	return nil
}

func (c *controllerRole) answerOutputQuestion(ctx context.Context, m *nats.Msg) {
	var q outputQuestion
	var answer []byte
	if json.Unmarshal(m.Data, &q) != nil {
		return
	}
	if p, ok := c.raft.View().PipelineNamed(q.Namespace, q.Name); ok && pipelines.Runs(p) && c.ownership.foreignStore() == nil {
		ctx, cancel := context.WithTimeout(ctx, runningTimeout/2)
		defer cancel()
		g, err := c.services.pipelines.Graph(ctx, p)
		if err != nil || slices.ContainsFunc(destinationsOf(g), func(d string) bool { return slices.Contains(q.Destinations, d) }) {
			answer = []byte(stillRunning)
		}
	}
	_ = m.Respond(answer) // the requester treats a missing response like an absent cluster
}

// watchOutputClaims makes a controller respond to other clusters, from before its first job starts. After a reconnection to
// NATS, it interrupts the pipelines that another cluster has started in the meantime.
func (c *controllerRole) watchOutputClaims(ctx context.Context) {
	if c.broker.embedded != nil {
		return
	}
	var subscription *nats.Subscription
	hasStream := false
	prepare := func() {
		if subject := outputQuestionPrefix + c.exec.cluster.claimant(); subscription == nil || subscription.Subject != subject {
			_ = subscription.Unsubscribe() // it fails only without a subscription or a connection
			subscription, _ = c.nats.conn.QueueSubscribe(subject, "controllers", func(m *nats.Msg) { c.answerOutputQuestion(ctx, m) })
		}
		if !hasStream && c.nats.conn.IsConnected() {
			hasStream = c.nats.createOriginStream(ctx)
		}
	}
	prepare()
	reconnects := c.nats.conn.Stats().Reconnects
	c.tasks.Go(func() {
		for backoff.Sleep(ctx, tick.Next(outputWatchEvery)) {
			prepare()
			if now := c.nats.conn.Stats().Reconnects; now != reconnects && c.nats.conn.IsConnected() {
				reconnects = now
				c.interruptDuplicates(ctx)
			}
		}
	})
}

// createOriginStream reports whether another attempt is pointless, because the stream exists or NATS has rejected it.
func (c *natsClient) createOriginStream(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, quickClaimTimeout)
	defer cancel()
	js, err := jsdomain.New(c.conn)
	if err == nil {
		err = (&originRegistry{conn: c.conn, js: js}).createStream(ctx)
	}
	rejected, ok := errors.AsType[*jetstream.APIError](err)
	return err == nil || ok && rejected.Code != http.StatusServiceUnavailable
}

func (c *controllerRole) interruptDuplicates(ctx context.Context) {
	for p := range c.raft.View().Pipelines("") {
		if !c.raft.Leads() || !p.Job.State.HasTasks() {
			continue
		}
		if g, err := c.services.pipelines.Graph(ctx, p); err == nil && c.exec.admitOutput(ctx, p, g) != nil {
			c.services.scheduler.Tell(scheduler.InterruptRequested{UID: p.UID}) // the next attempt fails with the cause
		}
	}
}
