package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// bucketInterval is the default checkpoint interval, and that of folds, in a run with a checkpoint log.
const bucketInterval = 1500 * time.Millisecond

// logContents is what the checkpoint log stores. It implements tierblob.Log without delays or failures, except that it
// can be full.
type logContents struct {
	mu       sync.Mutex // guards the fields below
	objects  map[string][]byte
	capacity int     // in objects; 0 means unlimited
	failRate float64 // of accesses through a logClient
}

func (l *logContents) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *logContents) Prepare(context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.capacity > 0 && len(l.objects) >= l.capacity {
		return blob.ErrFull
	}
	return nil
}

func (l *logContents) Append(ctx context.Context, name string, data []byte) error {
	err := l.Prepare(ctx)
	if err == nil {
		l.change(func() { l.objects[name] = data })
	}
	return err
}

func (l *logContents) Read(_ context.Context, name string) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if data, ok := l.objects[name]; ok {
		return data, nil
	}
	return nil, blob.ErrNotFound
}

func (l *logContents) Names(context.Context) ([]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.objects)), nil
}

func (l *logContents) Delete(_ context.Context, names []string) error {
	for _, name := range names {
		l.change(func() { delete(l.objects, name) })
	}
	return nil
}

// logClient is the checkpoint log as one process sees it. An access can fail before or after it takes effect.
type logClient struct{ c *Cluster }

func (l logClient) access(ctx context.Context, do func() error) error {
	var rate float64
	l.c.log.change(func() { rate = l.c.log.failRate })
	sleep(ctx, l.c.rng.between(quickest, slowest))
	fails := ctx.Err() != nil || l.c.rng.chance(rate)
	if fails && l.c.rng.chance(0.5) {
		return errInjected
	}
	err := do()
	sleep(ctx, l.c.rng.between(quickest, slowest))
	if fails {
		return errInjected
	}
	return err
}

func (l logClient) Prepare(ctx context.Context) error {
	return l.access(ctx, func() error { return l.c.log.Prepare(ctx) })
}

func (l logClient) Append(ctx context.Context, name string, data []byte) error {
	return l.access(ctx, func() error { return l.c.log.Append(ctx, name, data) })
}

func (l logClient) Read(ctx context.Context, name string) (data []byte, err error) {
	err = l.access(ctx, func() (err error) {
		data, err = l.c.log.Read(ctx, name)
		return err
	})
	return data, err
}

func (l logClient) Names(ctx context.Context) (names []string, err error) {
	err = l.access(ctx, func() (err error) {
		names, err = l.c.log.Names(ctx)
		return err
	})
	return names, err
}

func (l logClient) Delete(ctx context.Context, names []string) error {
	return l.access(ctx, func() error { return l.c.log.Delete(ctx, names) })
}

// storage returns the store of a new process, its tier if the run has one, and the default checkpoint interval.
func (c *Cluster) storage() (blob.Store, *tierblob.Store, time.Duration) {
	if !c.variant.checkpointLog {
		return c.view(), nil, 0
	}
	tier := tierblob.New(c.view(), logClient{c})
	return tier, tier, bucketInterval
}

// truth returns the contents of the bucket and the log, without delays, failures or cached objects.
func (c *Cluster) truth() blob.Store { return tierblob.New(c.blobs, c.log) }

// trickle lets records arrive one by one, so that each causes a checkpoint.
func (c *Cluster) trickle(ctx context.Context) {
	for range 2 + c.plan.intn(6) {
		c.world.Allow(c.world.Allowed() + 1)
		sleep(ctx, c.plan.between(10*time.Millisecond, 400*time.Millisecond))
	}
}

// disturbStorage makes the log full or unreliable, or the bucket slow or unavailable, while records arrive.
func (c *Cluster) disturbStorage(ctx context.Context) (string, error) {
	var text string
	switch c.plan.intn(4) {
	case 0:
		room := 1 + c.plan.intn(6)
		c.log.change(func() { c.log.capacity = len(c.log.objects) + room })
		text = fmt.Sprintf("the checkpoint log has room for %d objects", room)
	case 1:
		rate := []float64{0.1, 1}[c.plan.intn(2)]
		c.log.change(func() { c.log.failRate = rate })
		text = fmt.Sprintf("the checkpoint log fails at %.1f", rate)
	case 2:
		c.setBlobDelay(c.plan.between(100*time.Millisecond, 2*time.Second))
		text = "the bucket is slow"
	case 3:
		c.setBlobRate(1)
		text = "the bucket is unavailable"
	}
	c.later(ctx, time.Second, 10*time.Second, c.healStorage)
	c.trickle(ctx)
	return text, nil
}

func (c *Cluster) healStorage() {
	c.log.change(func() { c.log.capacity, c.log.failRate = 0, 0 })
	c.setBlobDelay(0)
	c.setBlobRate(0)
}

// killDuringFold kills a process shortly after a fold has started to write: before or after its manifest is stored, its
// catalog entry is committed, or the log is trimmed.
func (c *Cluster) killDuringFold(ctx context.Context) (string, error) {
	c.trickle(ctx)
	select {
	case c.bucketWrite <- struct{}{}:
	case <-time.After(2 * bucketInterval):
	}
	sleep(ctx, c.plan.between(time.Microsecond, []time.Duration{15 * time.Millisecond, 5 * time.Second}[c.plan.intn(2)]))
	c.world.Allow(c.world.Allowed() + 1)
	text, err := []func(context.Context) (string, error){c.killController, c.cutControllersApart, c.killWorker}[c.plan.intn(3)](ctx)
	return "during a fold, " + text, err
}

// awaitEmptyLog waits until the objects of the finished pipelines have been trimmed.
func (c *Cluster) awaitEmptyLog(ctx context.Context) error {
	for deadline := time.Now().Add(time.Minute); ; sleep(ctx, time.Second) {
		names, err := c.log.Names(ctx)
		// A compaction that starts after the final checkpoint has a higher ID, so it is collected only after a restart.
		if names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "/"+snapshot.MergeWorker+"/") }); len(names) == 0 {
			return err
		}
		if time.Now().After(deadline) {
			return errors.New("the checkpoint log still contains " + strings.Join(names, ", "))
		}
	}
}
