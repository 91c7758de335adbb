package readahead

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
)

func TestQueuesAreReservedAndLeaveRoomForState(t *testing.T) {
	const limit, largest = 256 << 20, 2 << 20
	random, job := rand.New(rand.NewPCG(testseed.Next(t), 0)), memory.NewRoot(limit).Child(memory.Pipeline, "job", 0)
	b, queued, peak := New(job), int64(0), int64(0)
	var queue []int
	take := func() {
		b.Add(-queue[0])
		queued, queue = queued-int64(queue[0]), queue[1:]
	}
	for range 10_000 {
		if len(queue) > 0 && (b.Full() || random.IntN(3) == 0) {
			take()
			continue
		}
		size := random.IntN(largest)
		b.Add(size)
		queued, queue = queued+int64(size), append(queue, size)
		if peak = max(peak, queued); queued > job.Used()+minBytes+largest || job.Used() > limit/spillableFraction {
			t.Fatalf("%d bytes are queued, and %d are reserved", queued, job.Used())
		}
	}
	for len(queue) > 0 {
		take()
	}
	if peak < limit/8 || job.Used() != 0 {
		t.Errorf("at most %d bytes were queued, and %d remain reserved", peak, job.Used())
	}
}

func TestFetchesBeyondTheShareAreCharged(t *testing.T) {
	const readers, fetch = 64, 1 << 20
	account := memory.NewRoot(64 << 20)
	b := New(account)
	for range readers {
		b.AddReaders(1)
		b.Add(fetch)
	}
	if !b.Full() || account.Used() != readers*fetch-minBytes || b.PerReader(fetch) > fetch/2 {
		t.Errorf("%d bytes are reserved, and each reader can fetch %d", account.Used(), b.PerReader(fetch))
	}
	if b.Add(-readers * fetch); account.Used() != 0 {
		t.Errorf("%d bytes remain reserved", account.Used())
	}
}
