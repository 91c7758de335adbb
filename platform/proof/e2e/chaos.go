package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/store/blob"
)

// Waits of a chaos run.
const (
	roundTime  = 2500 * time.Millisecond // in which a round's share is fed
	patience   = 2 * time.Minute         // without any output while some is expected
	sweepLimit = 60 * time.Second
	finalLimit = 60 * time.Second
)

// ChaosOptions describe a run; it follows from them, but for the clock.
type ChaosOptions struct {
	Seed        uint64
	Records     int
	Keys        int
	Partitions  int
	Parallelism int
	Widths      []int // parallelisms between which every process rescales in turn; none: it stays
	Kills       int
	Interval    time.Duration // of checkpoints; 0: on demand
	Dir         string        // for data and logs
	Binary      string
	Module      string        // the Go guest
	Functions   *FunctionLoad // instead of records; nil: records
	State       string        // backend of keyed state; empty: memory
	Sleeps      bool          // records come in bursts, between which the pipeline sleeps
	Bucket      string        // the URL of a bucket, which also enables the checkpoint log; empty: the data directory
	ServerArgs  []string
	Out         io.Writer
}

// ChaosReport is what a run showed.
type ChaosReport struct {
	Aimed, Reached int // deaths aimed at a place, and those that came there
	Random         int
	Rescales       int    // that were decided
	Asleep         int    // deaths while the pipeline slept
	Checkpoint     uint64 // the last one
	Files          int    // left after sweeping
	Plain          int    // records of the plain client
	Took           time.Duration
}

// chaos is a run under way.
type chaos struct {
	o       ChaosOptions
	setup   Setup
	client  *Client
	nc      *nats.Conn
	load    load
	feed    feeder
	streams map[string]string // topic -> stream
	uid     string
	blobs   string       // URL of the store of objects
	halt    func() error // ends every process in order, once the files are to be looked at
	report  ChaosReport
}

// load is what works while processes die: the pipeline chaos, what it is fed, and
// the model that it is held against.
type load interface {
	prepare(ctx context.Context) error         // until the pipeline runs
	start(ctx context.Context) (feeder, error) // with nothing allowed
	judge(ctx context.Context) error           // once everything is fed and nobody dies any more
}

// feeder feeds a load as far as it is allowed to.
type feeder interface {
	Allow(share float64)
	Count() int64 // what is stored for sure
	Wait() error
}

// records is the load of rows that go through two keyed stages.
type records struct {
	*chaos
	w         *Workload
	neighbour *Neighbour
	hush      context.CancelFunc // ends the neighbour
}

func (c *chaos) newLoad() load {
	if c.o.Functions != nil {
		return newCommands(c, *c.o.Functions)
	}
	return &records{chaos: c, w: NewWorkload(c.o.Seed, c.o.Records, c.o.Keys, c.o.Partitions)}
}

// pipelineFile is the pipeline under test: two keyed stages and three sinks.
func pipelineFile(parallelism int, interval time.Duration, backend string) string {
	return fmt.Sprintf(`pipeline: chaos
module: guest
state: {backend: %s}
parallelism: %d
checkpoint: %s
sources:
  in: {topic: steps, format: columns, columns: "%s"}
operators:
  chaos: {function: chaos, input: in}
  chaos2: {function: chaos2, input: chaos}
sinks:
  reached: {topic: reached, input: chaos, format: columns, key: key}
  violations: {topic: violations, input: chaos.violations, format: columns}
  totals: {topic: totals, input: chaos2, format: columns, key: bucket}
`, cmp.Or(backend, pipelinespec.Memory), parallelism, checkpointOptions(interval), StepColumns)
}

// checkpointOptions returns the checkpoint section of a pipeline file. An interval of 0 selects on-demand checkpoints.
func checkpointOptions(interval time.Duration) string {
	if interval == 0 {
		return "{retain: 2}"
	}
	return fmt.Sprintf("{interval: %dms, min_pause: 20ms, retain: 2}", interval.Milliseconds())
}

// RunChaos feeds, kills and checks. A nil error means that everything held.
func RunChaos(ctx context.Context, o ChaosOptions) (ChaosReport, error) {
	begin := time.Now()
	c := &chaos{o: o, streams: map[string]string{}}
	c.load = c.newLoad()
	var err error
	if c.setup, err = NewSetup(o.Binary, o.Dir); err != nil {
		return c.report, err
	}
	c.setup.Args = append(stateArgs(o.State), o.ServerArgs...)
	c.client, c.blobs = NewClient(c.setup.URL()), c.setup.BlobURL()
	if o.Bucket != "" {
		c.blobs, c.setup.Args = o.Bucket, append(c.setup.Args, "--blob", o.Bucket)
	}
	p, err := c.setup.Start(ctx)
	if err != nil {
		return c.report, err
	}
	err = c.run(ctx, &p)
	if p != nil {
		p.Kill()
	}
	if c.nc != nil {
		c.nc.Close()
	}
	c.report.Took = time.Since(begin)
	return c.report, err
}

// stateArgs give a process as little memory for state on disk as it takes, so
// that most of it is there.
func stateArgs(backend string) []string {
	if backend != pipelinespec.Disk {
		return nil
	}
	return []string{"--state-memory", "16"}
}

func (c *chaos) say(format string, args ...any) { fmt.Fprintf(c.o.Out, format+"\n", args...) }

func (c *chaos) run(ctx context.Context, p **Process) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := c.begin(ctx, c.setup.NATSURL()); err != nil {
		return err
	}
	var err error
	for i, d := range Deaths(c.o.Seed, c.o.Kills) {
		if c.o.Sleeps {
			d = d.asleep(i)
		}
		if c.o.Bucket != "" {
			d = d.withBucket()
		}
		if *p, err = c.round(ctx, *p, i, d); err != nil {
			return err
		}
	}
	c.halt = func() error {
		err := (*p).Stop()
		*p = nil
		return err
	}
	return c.finish(ctx)
}

// begin brings the load up.
func (c *chaos) begin(ctx context.Context, natsURL string, login ...nats.Option) (err error) {
	if err := c.load.prepare(ctx); err != nil {
		return err
	}
	if c.nc, err = DialNATS(natsURL, login...); err != nil {
		return err
	}
	c.setup.NATSClient = c.nc
	c.feed, err = c.load.start(ctx)
	return err
}

// finish feeds the rest and holds what came out against the model.
func (c *chaos) finish(ctx context.Context) error {
	c.feed.Allow(1)
	if err := c.feed.Wait(); err != nil {
		return fmt.Errorf("feed: %w", err)
	}
	c.say("published all %d records; waiting for their output", c.feed.Count())
	return c.load.judge(ctx)
}

// start begins to feed, and lets a plain client write beside the sink.
func (c *records) start(ctx context.Context) (_ feeder, err error) {
	beside, hush := context.WithCancel(ctx)
	c.hush = hush
	if c.neighbour, err = StartNeighbour(beside, c.nc, "reached"); err != nil {
		return nil, err
	}
	return StartFeed(ctx, c.nc, c.streams["steps"], "steps", c.w)
}

// topics creates topics.
func (c *chaos) topics(ctx context.Context, names ...string) error {
	for _, name := range names {
		t, err := c.client.CreateTopic(ctx, name, c.o.Partitions, weirv1.Layout_LAYOUT_FRAMES)
		if err != nil {
			return err
		}
		c.streams[name] = t.Stream
	}
	return nil
}

// prepare creates topics, pushes the module and applies the pipeline.
func (c *records) prepare(ctx context.Context) error {
	if err := c.topics(ctx, "steps", "reached", "totals", "violations"); err != nil {
		return err
	}
	if err := c.client.PushModule(ctx, "guest", c.o.Module); err != nil {
		return err
	}
	file := pipelineFile(c.o.Parallelism, c.o.Interval, c.o.State)
	if c.o.Sleeps {
		file += "sleep: {after: 1s}\n"
	}
	pipeline, err := c.client.Apply(ctx, file)
	if err != nil {
		return err
	}
	c.uid = pipeline.Uid
	_, err = c.client.AwaitState(ctx, "chaos", "running")
	return err
}

// round ends a process as planned and starts the next one. The first process of
// all was started without a failpoint, so an aimed death restarts it first.
func (c *chaos) round(ctx context.Context, p *Process, i int, d Death) (*Process, error) {
	share := func(part float64) {
		if c.o.Sleeps {
			part = 1
		}
		c.feed.Allow((float64(i) + min(part, 1)) / float64(c.o.Kills+1))
	}
	if i == 0 {
		p.Kill()
	}
	p, err := c.setup.Start(ctx, d.env()...)
	if err != nil && !errors.Is(err, ErrDied) {
		return p, err
	}
	rescaled := c.rescale(ctx, i)
	defer func() { <-rescaled }()
	end := time.NewTimer(d.After - time.Since(p.Started))
	defer end.Stop()
	pace := time.NewTicker(pollEvery)
	defer pace.Stop()
	for reached := false; ; {
		select {
		case <-pace.C:
			share(float64(time.Since(p.Started)) / float64(roundTime))
			continue
		case <-p.Ended():
			if d.Place == "" || !p.Killed() {
				return p, fmt.Errorf("the server exited unexpectedly: %w; see %s", orNil(p.err), c.setup.LogPath())
			}
			reached = true
		case <-end.C:
			if c.o.Sleeps && c.sleeps(ctx) {
				c.report.Asleep++
			}
			p.Kill()
		case <-ctx.Done():
			return p, context.Cause(ctx)
		}
		share(1)
		c.count(i, d, reached)
		return c.next(ctx, i, p)
	}
}

// sleeps tells whether the pipeline does, as far as the server answers.
func (c *chaos) sleeps(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := c.client.Status(ctx, "chaos")
	return err == nil && s.GetPipeline().GetAsleepSince() != nil
}

// rescale asks the process of a round for another parallelism. The call may meet
// the death, and the answer may be lost: what counts is what comes out. The result is closed when it is over.
func (c *chaos) rescale(ctx context.Context, i int) <-chan struct{} {
	over := make(chan struct{})
	if len(c.o.Widths) == 0 {
		close(over)
		return over
	}
	ctx, cancel := context.WithTimeout(ctx, roundTime)
	go func() {
		defer close(over)
		defer cancel()
		if err := c.client.Rescale(ctx, "chaos", c.o.Widths[i%len(c.o.Widths)]); err == nil {
			c.report.Rescales++
		}
	}()
	return over
}

func (c *chaos) count(i int, d Death, reached bool) {
	note := ""
	switch {
	case d.Place == "":
		c.report.Random++
	case reached:
		c.report.Aimed++
		c.report.Reached++
	default:
		c.report.Aimed++
		note = " (not reached: killed at random)"
	}
	c.say("kill %d/%d: %s%s; %d published", i+1, c.o.Kills, d, note, c.feed.Count())
}

// next starts the process that is to live on after the last death.
func (c *chaos) next(ctx context.Context, i int, dead *Process) (*Process, error) {
	if i+1 < c.o.Kills {
		return dead, nil
	}
	return c.setup.Start(ctx)
}

// judge waits for the rest of the output, stops the pipeline, and looks at all.
func (c *records) judge(ctx context.Context) error {
	first, second := NewFirstStage(c.w), NewSecondStage(c.w)
	at, err := Follow(ctx, c.nc, c.streams["reached"], 0, patience, first.Visit, first.Done)
	if err != nil {
		return errors.Join(fmt.Errorf("%d of %d rows of the first stage: %w", first.Rows, c.w.Records, err), first.Problem.orNil(), c.status(ctx))
	}
	at2, err := Follow(ctx, c.nc, c.streams["totals"], 0, patience, second.Visit, second.Done)
	if err != nil {
		return errors.Join(fmt.Errorf("%d of %d rows of the second stage: %w", second.Rows, c.w.Records, err), second.Problem.orNil(), c.status(ctx))
	}
	c.hush()
	sent := c.neighbour.Sent()
	c.report.Plain = len(sent)
	if err := c.stop(ctx); err != nil {
		return err
	}
	// What came after the last expected row would be double.
	if _, err := ReadStream(ctx, c.nc, c.streams["reached"], at+1, first.Visit); err != nil {
		return err
	}
	if _, err := ReadStream(ctx, c.nc, c.streams["totals"], at2+1, second.Visit); err != nil {
		return err
	}
	var wrong Mismatch
	if _, err := ReadStream(ctx, c.nc, c.streams["violations"], 1, func(m Message) error {
		wrong.add("the guest detected %d sequence violations", m.Rows())
		return nil
	}); err != nil {
		return err
	}
	if err := errors.Join(first.Verdict(sent), second.Verdict(), wrong.orNil()); err != nil {
		return err
	}
	c.say("output: no lost, duplicated or reordered rows among %d and %d", first.Rows, second.Rows)
	return c.files(ctx)
}

// stop stops the pipeline. The last one to die may have been the leader: then it is
// asked again until there is another.
func (c *chaos) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, finalLimit)
	defer cancel()
	if err := insist(ctx, finalLimit, func(ctx context.Context) error { return c.client.Stop(ctx, "chaos") }); err != nil {
		return err
	}
	_, err := c.client.AwaitState(ctx, "chaos", "stopped")
	return err
}

// status tells how the pipeline stands, for the report of a failure.
func (c *chaos) status(ctx context.Context) error {
	s, err := c.client.Status(ctx, "chaos")
	if err != nil {
		return err
	}
	return fmt.Errorf("status: %v", s)
}

// files holds the final state against the model and looks for orphaned files.
func (c *records) files(ctx context.Context) error {
	r, err := c.client.Pipelines.ListCheckpoints(ctx, connect.NewRequest(&weirv1.ListCheckpointsRequest{Namespace: Namespace, Name: "chaos"}))
	if err != nil {
		return fmt.Errorf("list checkpoints: %w", err)
	}
	var retained []uint64
	for _, cp := range r.Msg.Checkpoints {
		retained = append(retained, cp.Id)
		c.report.Checkpoint = max(c.report.Checkpoint, cp.Id)
	}
	if err := c.awaitSweep(ctx, retained); err != nil {
		return err
	}
	if err := c.halt(); err != nil {
		return err
	}
	f, err := OpenFiles(ctx, c.blobs, c.uid)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := c.w.CheckState(ctx, f, c.report.Checkpoint); err != nil {
		return err
	}
	c.say("state: checkpoint %d matches the model", c.report.Checkpoint)
	return nil
}

// awaitSweep waits until only what retained checkpoints need is there.
func (c *chaos) awaitSweep(ctx context.Context, retained []uint64) error {
	deadline := time.Now().Add(sweepLimit)
	for {
		f, err := OpenFiles(ctx, c.blobs, c.uid)
		var orphans, missing []string
		if err == nil {
			orphans, missing = f.Orphans(retained)
			c.report.Files = len(f.names)
			err = f.Close()
		}
		switch {
		case len(missing) > 0:
			return fmt.Errorf("files of retained checkpoints are missing: %v", missing)
		case err == nil && len(orphans) == 0:
			c.say("files: all %d are referenced by checkpoints %v", c.report.Files, retained)
			return nil
		case time.Now().After(deadline) && err == nil:
			return fmt.Errorf("%d unreferenced files remain after garbage collection, such as %s; retained checkpoints: %v", len(orphans), orphans[0], retained)
		case time.Now().After(deadline) && !errors.Is(err, blob.ErrNotFound) && !errors.Is(err, os.ErrNotExist):
			return err
		}
		if err := pause(ctx, pollEvery); err != nil {
			return err
		}
	}
}
