package udf

import (
	"context"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/wasmhost"
)

// guest is the current instance of a function, with its limits and its usage.
type guest struct {
	ctx       *operator.Context
	opening   *wasmhost.Opening
	instance  *wasmhost.Instance // nil if the function runs in a process
	external  *external          // nil if it runs in the sandbox
	handle    uint32
	fresh     bool // no call of the instance has ended
	resumable bool // its imports can park a call

	timeout  time.Duration
	quota    *quota.Account // nil means no limits
	reserved int64          // bytes of the quota's memory

	writer    frame.CallWriter
	write     func(dst []byte) // writer.Write, so that a call allocates no closure
	closed    usage            // of earlier instances
	processor processor
}

// open reserves the memory of an instance and starts the first one.
func (g *guest) open(s *setup, namespace string, request []byte, imports wasmhost.Imports) error {
	g.ctx, g.timeout, g.write = s.ctx, CallTimeout, func(dst []byte) { g.writer.Write(dst) }
	if s.config.CallTimeoutMs > 0 {
		g.timeout = time.Duration(s.config.CallTimeoutMs) * time.Millisecond
	}
	g.opening = s.module.Opening(namespace, request, wasmhost.InstanceOptions{MemoryPages: s.config.MemoryPages, Imports: imports, Profiler: s.ctx.Meter.Profiler})
	if s.deps.Quotas != nil {
		g.quota = s.deps.Quotas.Of(namespace)
		bytes := int64(g.opening.MemoryBytes())
		if err := g.quota.Reserve(bytes); err != nil {
			return err
		}
		g.reserved = bytes
	}
	return g.renew()
}

// openProcess connects the guest to a process. Such a function takes neither memory nor CPU time from the quota.
func (g *guest) openProcess(s *setup, namespace string, config []byte, imports wasmhost.Imports) (err error) {
	g.ctx, g.fresh, g.write = s.ctx, true, func(dst []byte) { g.writer.Write(dst) }
	g.external, err = openExternal(s, namespace, config, imports)
	return err
}

// beginTurn waits for the namespace's share of CPU time.
func (g *guest) beginTurn() (turn quota.Turn, err error) {
	if g.quota == nil {
		return turn, nil
	}
	return g.quota.Begin(g.ctx.Ending(), &g.ctx.Meter.GuestHeld)
}

// renew replaces the instance. That counts toward the quota, because the module's start functions run.
func (g *guest) renew() error {
	if g.external != nil { // the process has replaced its worker
		return nil
	}
	turn, err := g.beginTurn()
	if err != nil {
		return err
	}
	defer func(started time.Time) { turn.End(time.Since(started)) }(time.Now())
	if err := g.closeInstance(); err != nil {
		return err
	}
	instance, handle, err := g.opening.Instance(context.Background())
	if err != nil {
		return err
	}
	g.instance, g.handle, g.fresh = instance, handle, true
	return nil
}

// call runs the call that the writer has prepared, and returns its encoded effects.
func (g *guest) call(c *frame.Call, size int, entropy wasmhost.Entropy) (out []byte, took time.Duration, err error) {
	turn, err := g.beginTurn()
	if err != nil {
		return nil, 0, err
	}
	defer func() { turn.End(took) }() // also after a panic, so that other calls do not wait for this one
	started := time.Now()
	options := wasmhost.CallOptions{
		Deadline: started.Add(g.timeout), ClockMicros: c.Clock, Entropy: entropy, MaxOutputBytes: c.MaxOutput + abi.EffectsSlackBytes,
	}
	if x := g.external; x != nil {
		defer reportSilence(g.ctx.Meter)()
		out, err = x.Call(x.life, size, g.write, options)
		return out, time.Since(started), err
	}
	if g.resumable {
		out, err = g.callResumable(size, options)
		took = time.Since(started)
		g.processor.like(took)
		return out, took, err
	}
	if g.fresh = false; turn.Apart() {
		options.Deadline = started.Add(quota.Stretch * g.timeout)
		return g.callApart(turn, size, options)
	}
	return g.processor.run(started, func() ([]byte, error) {
		return g.instance.Call(context.Background(), g.handle, size, g.write, options)
	})
}

func (g *guest) parked() bool { return g.resumable && g.instance != nil && g.instance.Parked() }

func (g *guest) callResumable(size int, options wasmhost.CallOptions) (out []byte, err error) {
	if g.parked() {
		out, err = g.instance.Resume(context.Background(), options.Deadline)
	} else {
		out, err = g.instance.CallResumable(context.Background(), g.handle, size, g.write, options)
	}
	g.fresh = g.fresh && g.parked()
	return out, err
}

// hasRoomForCache reports whether the namespace's memory limit allows a further instance that is only a cache.
func (g *guest) hasRoomForCache() bool { return g.quota == nil || g.quota.HasRoomForCache(g.reserved) }

// callApart makes a call for a namespace that is at its limit. Unlike other calls, it allocates.
func (g *guest) callApart(turn quota.Turn, size int, options wasmhost.CallOptions) (out []byte, took time.Duration, err error) {
	took = turn.RunApart(func() {
		out, err = g.instance.Call(context.Background(), g.handle, size, g.write, options)
	})
	g.processor.spent += took
	return out, took, err
}

func (g *guest) closeInstance() error {
	instance := g.instance
	if instance == nil {
		return nil
	}
	s := instance.Stats()
	g.closed.add(usage{calls: s.Calls, guestTime: s.GuestTime})
	g.instance = nil
	return instance.Close(context.Background())
}

// setClock changes the clock for the rest of the current call.
func (g *guest) setClock(micros int64) {
	if g.external != nil {
		g.external.SetClock(micros)
	} else {
		g.instance.SetClock(micros)
	}
}

// flushLog resets the limit on the log lines of the current call.
func (g *guest) flushLog() {
	if g.external != nil {
		g.external.FlushLog()
	} else {
		g.instance.FlushLog()
	}
}

// extendReplay gives the current call time for the next step of a workflow. A process has had that time from the start.
func (g *guest) extendReplay() {
	if g.instance != nil {
		g.instance.ExtendDeadline(g.timeout, MaxReplayTime)
	}
}

func (g *guest) close() error {
	if g.external != nil {
		g.external.close()
	}
	err := g.closeInstance()
	if g.reserved > 0 {
		g.quota.Release(g.reserved)
		g.reserved = 0
	}
	return err
}

// usage returns the usage of all instances so far.
func (g *guest) usage() usage {
	u := g.closed
	u.cpuTime = g.processor.spent
	if g.external != nil {
		s := g.external.Stats()
		u.add(usage{calls: s.Calls, guestTime: s.GuestTime})
	}
	if g.instance != nil {
		s := g.instance.Stats()
		u.add(usage{calls: s.Calls, guestTime: s.GuestTime, memoryBytes: int64(s.MemoryBytes)})
	}
	return u
}

// usage is the resource usage of guests.
type usage struct {
	calls              uint64
	guestTime, cpuTime time.Duration
	memoryBytes        int64
}

func (u *usage) add(other usage) {
	u.calls += other.calls
	u.guestTime += other.guestTime
	u.cpuTime += other.cpuTime
	u.memoryBytes += other.memoryBytes
}

func (u usage) store(m *operator.Meter) {
	m.GuestCalls.Store(u.calls)
	m.GuestNanos.Store(uint64(u.guestTime))
	m.GuestProcessorNanos.Store(uint64(u.cpuTime))
	m.GuestBytes.Store(u.memoryBytes)
}
