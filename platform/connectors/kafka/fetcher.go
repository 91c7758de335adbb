package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
)

// fetcher fetches the open partitions from the brokers and passes the raw data to their readers. It pauses a partition whose reader is
// lagging. The Kafka client's own consumer first builds a struct for each record, which costs more than decoding it.
type fetcher struct {
	budget    *readahead.Budget
	client    *client
	isolation int8
	ctx       context.Context
	stop      context.CancelFunc
	wait      sync.WaitGroup

	mu       sync.Mutex
	id       [16]byte // of the topic
	feeds    map[int32]*feed
	brokers  map[int32]chan struct{} // the brokers in use; a signal means that there is more to fetch
	locating bool
}

// feed holds the fetched data of a partition that has not been read yet.
type feed struct {
	*fetcher
	partition int32
	ready     chan struct{} // signaled when a page may be available

	// Guarded by mu.
	pages       []page
	bytes       int
	offset      int64 // the next offset to fetch
	epoch       int32 // leader epoch of the data before offset; -1 if unknown
	leader      int32 // -1 if unknown
	leaderEpoch int32
	stopped     bool // the reader must handle an error first
	reported    bool // a page has been received
	paused      bool // the last check found no room
	uncommitted bool // the latest page reported an open transaction
	turn        int  // incremented when the reader moves to another offset
}

func newFetcher(c *client, uncommitted bool, account *memory.Account) *fetcher {
	f := &fetcher{client: c, budget: readahead.New(account), isolation: 1, feeds: make(map[int32]*feed), brokers: make(map[int32]chan struct{})}
	if uncommitted {
		f.isolation = 0
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	return f
}

// open starts fetching a partition.
func (f *fetcher) open(partition int32, offset int64) *feed {
	fd := &feed{fetcher: f, partition: partition, ready: make(chan struct{}, 1), offset: offset, epoch: -1, leader: -1}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.feeds[partition] = fd
	f.locate()
	return fd
}

// again discards the fetched data and resumes fetching at another offset.
func (fd *feed) again(offset int64) {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	fd.budget.Add(-fd.bytes)
	fd.pages, fd.bytes, fd.offset, fd.epoch, fd.leader, fd.stopped = nil, 0, offset, -1, -1, false
	fd.turn++
	fd.locate()
}

// close stops fetching the partition.
func (fd *feed) close() {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	delete(fd.feeds, fd.partition)
	fd.budget.Add(-fd.bytes)
	fd.pages, fd.bytes = nil, 0
}

var locateRetry = backoff.Policy{Initial: retryEvery, Max: time.Second}

// locate finds the partition leaders. The caller holds the lock.
func (f *fetcher) locate() {
	if f.locating || f.ctx.Err() != nil {
		return
	}
	f.locating = true
	f.wait.Go(func() {
		for retry := locateRetry.Start(); !f.located() && retry.Wait(f.ctx); {
		}
	})
}

// located looks up the leaders once, and reports whether there are none left to find.
func (f *fetcher) located() bool {
	ctx, cancel := context.WithTimeout(f.ctx, answerFor)
	all, err := f.client.admin.ListTopics(ctx, f.client.topic)
	cancel()
	f.mu.Lock()
	defer f.mu.Unlock()
	topic := all[f.client.topic]
	if err == nil && topic.Err == nil && f.id != topic.ID {
		if f.id != [16]byte{} { // the topic was recreated
			for _, fd := range f.feeds {
				fd.fail(kerr.UnknownTopicID)
			}
		}
		f.id = topic.ID
	}
	left := false
	for _, fd := range f.feeds {
		if fd.leader >= 0 || fd.stopped {
			continue
		}
		p, ok := topic.Partitions[fd.partition]
		if err != nil || topic.Err != nil || !ok || p.Leader < 0 {
			left = true
			continue
		}
		fd.leader, fd.leaderEpoch = p.Leader, p.LeaderEpoch
		f.signal(p.Leader)
	}
	f.locating = left
	return !left
}

// signal triggers a fetch from a broker. The caller holds the lock.
func (f *fetcher) signal(broker int32) {
	more, ok := f.brokers[broker]
	if !ok {
		more = make(chan struct{}, 1)
		f.brokers[broker] = more
		f.wait.Go(func() { f.run(broker, more) })
	}
	select {
	case more <- struct{}{}:
	default:
	}
}

// question is the part of a fetch request that belongs to one partition.
type question struct {
	feed   *feed
	offset int64
	turn   int
}

// firstWait is how long brokers may initially wait for records. It is short because another partition may be opened meanwhile.
const firstWait = 10 * time.Millisecond

// run fetches the partitions that a broker leads.
func (f *fetcher) run(broker int32, more chan struct{}) {
	patience := firstWait
	for begin := 0; f.ctx.Err() == nil; begin++ {
		req, asked := f.request(broker, begin)
		if len(asked) == 0 {
			select {
			case <-more:
			case <-f.ctx.Done():
			}
			patience = firstWait
			continue
		}
		req.MaxWaitMillis = int32(patience.Milliseconds())
		patience = min(2*patience, fetchWait)
		got, err := f.client.Broker(int(broker)).Request(f.ctx, req)
		if err == nil {
			err = kerr.ErrorForCode(got.(*kmsg.FetchResponse).ErrorCode)
		}
		if err != nil {
			f.lost(asked)
			backoff.Sleep(f.ctx, retryEvery)
			continue
		}
		f.take(got.(*kmsg.FetchResponse), asked)
		select {
		case <-more:
			patience = firstWait
		default:
		}
	}
}

// request builds a fetch request for a broker. It starts with a different partition each time, because the response size is limited.
func (f *fetcher) request(broker int32, begin int) (*kmsg.FetchRequest, []question) {
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes, req.IsolationLevel, req.SessionEpoch = 1, answerBytes, f.isolation, -1
	topic := kmsg.NewFetchRequestTopic()
	f.mu.Lock()
	defer f.mu.Unlock()
	topic.Topic, topic.TopicID = f.client.topic, f.id
	var asked []question
	for _, fd := range f.feeds {
		if fd.leader == broker && !fd.stopped && fd.hasRoom() {
			asked = append(asked, question{fd, fd.offset, fd.turn})
		}
	}
	slices.SortFunc(asked, func(a, b question) int { return int(a.feed.partition - b.feed.partition) })
	for i := range asked {
		q := &asked[(i+begin)%len(asked)]
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = q.feed.partition, q.offset, fetchBytes
		p.CurrentLeaderEpoch, p.LastFetchedEpoch = q.feed.leaderEpoch, q.feed.epoch
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req, asked
}

// lost looks up the partition leaders again after a failed request.
func (f *fetcher) lost(asked []question) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, q := range asked {
		q.feed.leader = -1
	}
	f.locate()
}

// cutError reports that a partition ends before the offset that was read, because its new leader did not have those records.
type cutError struct{ end int64 }

func (e *cutError) Error() string {
	return fmt.Sprintf("the partition was truncated at offset %d", e.end)
}

func (f *fetcher) take(got *kmsg.FetchResponse, asked []question) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range got.Topics {
		for j := range got.Topics[i].Partitions {
			p := &got.Topics[i].Partitions[j]
			at := slices.IndexFunc(asked, func(q question) bool { return q.feed.partition == p.Partition })
			if at < 0 || asked[at].feed.turn != asked[at].turn || f.feeds[p.Partition] != asked[at].feed {
				continue // the reader has moved to another offset
			}
			asked[at].feed.add(p)
		}
	}
}

// add handles a broker's response for the partition. The caller holds the lock.
func (fd *feed) add(p *kmsg.FetchResponseTopicPartition) {
	err := kerr.ErrorForCode(p.ErrorCode)
	if err == nil && p.DivergingEpoch.EndOffset >= 0 {
		err = &cutError{p.DivergingEpoch.EndOffset}
	}
	if kerr.IsRetriable(err) && !errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, kerr.UnknownLeaderEpoch) {
		fd.leader = -1 // the leader has changed, or is about to
		fd.locate()
		return
	}
	if err != nil {
		fd.fail(err)
		return
	}
	next, epoch := endOf(p.RecordBatches)
	pg := page{high: p.HighWatermark, stable: p.LastStableOffset, from: fd.offset, at: fd.offset}
	if next > fd.offset {
		pg.rest = p.RecordBatches
		pg.aborts(p.AbortedTransactions)
		fd.offset, fd.epoch = next, epoch
	} else if fd.reported && pg.uncommitted() == fd.uncommitted {
		return // no data yet
	}
	fd.uncommitted, fd.reported = pg.uncommitted(), true
	fd.pages = append(fd.pages, pg)
	fd.bytes += len(pg.rest)
	fd.budget.Add(len(pg.rest))
	select {
	case fd.ready <- struct{}{}:
	default:
	}
}

// hasRoom reports whether the partition can fetch more. The caller holds the lock.
func (fd *feed) hasRoom() bool {
	fd.paused = fd.bytes >= aheadBytes || fd.bytes > 0 && fd.budget.Full()
	return !fd.paused
}

// fail queues an error for the reader. The caller holds the lock.
func (fd *feed) fail(err error) {
	fd.stopped = true
	fd.turn++
	fd.pages = append(fd.pages, page{err: err})
	select {
	case fd.ready <- struct{}{}:
	default:
	}
}

// pop returns the next page, if there is one.
func (fd *feed) pop() (page, bool) {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	if len(fd.pages) == 0 {
		return page{}, false
	}
	first := fd.pages[0]
	fd.pages[0] = page{}
	fd.pages = fd.pages[1:]
	fd.bytes -= len(first.rest)
	fd.budget.Add(-len(first.rest))
	if fd.paused && fd.hasRoom() && fd.leader >= 0 {
		fd.signal(fd.leader)
	}
	return first, true
}

// next waits for a page, or until all brokers have been unreachable for too long.
func (fd *feed) next(ctx context.Context) (page, error) {
	for {
		if pg, ok := fd.pop(); ok {
			return pg, nil
		}
		select {
		case <-fd.ready:
		case <-fd.client.alive.Done():
			return page{}, context.Cause(fd.client.alive)
		case <-ctx.Done():
			return page{}, ctx.Err()
		}
	}
}

// close cancels all requests. No partition may be opened afterward.
func (f *fetcher) close() {
	f.mu.Lock()
	f.stop()
	f.mu.Unlock()
	f.wait.Wait()
}
