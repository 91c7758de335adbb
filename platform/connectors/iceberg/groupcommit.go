package iceberg

import (
	"context"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// ask is a transaction whose files have been uploaded and are waiting for a snapshot.
type ask struct {
	writer     connector.WriterID
	checkpoint uint64
	previous   []connector.Mark
	files      []prepared
	table      *metadata // as last loaded

	answer chan error
	lead   chan struct{}
}

// queue holds the transactions of all tasks of a sink in this process. A task that arrives while no commit is running
// commits for all waiting tasks, so the tasks of a checkpoint share one snapshot or a few.
type queue struct {
	users int // the number of sinks that use it

	mu      sync.Mutex
	waiting []*ask
	busy    bool
}

var (
	queuesLock sync.Mutex
	queues     = map[string]*queue{}
)

func joinQueue(key string) *queue {
	queuesLock.Lock()
	defer queuesLock.Unlock()
	q := queues[key]
	if q == nil {
		q = &queue{}
		queues[key] = q
	}
	q.users++
	return q
}

func leaveQueue(key string) {
	queuesLock.Lock()
	defer queuesLock.Unlock()
	if q := queues[key]; q != nil {
		if q.users--; q.users == 0 {
			delete(queues, key)
		}
	}
}

// do waits until this task or another one has committed a transaction.
func (q *queue) do(ctx context.Context, a *ask, commit func(context.Context, []*ask) error) error {
	a.answer, a.lead = make(chan error, 1), make(chan struct{}, 1)
	q.mu.Lock()
	q.waiting = append(q.waiting, a)
	if !q.busy {
		q.busy = true
		a.lead <- struct{}{}
	}
	q.mu.Unlock()
	select {
	case err := <-a.answer:
		return err
	case <-a.lead:
	case <-ctx.Done():
		q.mu.Lock()
		q.waiting = slices.DeleteFunc(q.waiting, func(other *ask) bool { return other == a })
		q.mu.Unlock()
		select {
		case <-a.lead:
			q.pass()
		default:
		}
		return ctx.Err()
	}
	q.mu.Lock()
	all := q.waiting
	q.waiting = nil
	q.mu.Unlock()
	err := commit(ctx, all)
	for _, other := range all {
		other.answer <- err
	}
	q.pass()
	return err
}

// pass makes the next waiting task the leader, if there is one.
func (q *queue) pass() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.busy = len(q.waiting) > 0; q.busy {
		q.waiting[0].lead <- struct{}{}
	}
}
