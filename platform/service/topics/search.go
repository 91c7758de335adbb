package topics

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of a search.
const (
	DefaultFound = 50
	MaxFound     = 500
	// The maximum work of one call. The call still completes the window in which it reaches a limit.
	searchRecords = 200_000
	searchBytes   = 64 << 20
	searchTime    = 2 * time.Second
	foundBytes    = 4 << 20 // of the records in a response, except the first
	// A stream can only be read forward, so a search reads one window, and then the one before it.
	firstWindow, maxWindow = 64, 4096 // sequences
)

// Search searches records from newest to oldest.
func (s *Service) Search(ctx context.Context, r *weirv1.SearchRequest) (*weirv1.SearchResponse, error) {
	c, err := s.find("search", r.GetNamespace(), r.GetTopic())
	if err != nil {
		return nil, err
	}
	limit := int(r.GetLimit())
	if limit == 0 {
		limit = DefaultFound
	}
	if limit > MaxFound {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot search topic %s: %d records were requested, but the limit is %d; fetch the results in pages", c.Name, limit, MaxFound)
	}
	t := Convert(c).Normalize()
	look := &search{service: s, request: r, limit: limit, memory: admission.Reserve(ctx), needle: bytes.ToLower([]byte(r.GetContains()))}
	for _, p := range r.GetPartitions() {
		if int(p) >= t.Partitions {
			return nil, problem.Refuse(catalog.ErrInvalid, "cannot search topic %s: partition %d is out of range (0 to %d)", c.Name, p, t.Partitions-1)
		}
	}
	if empty, err := jetstream.Empty(ctx, s.options.Conn, t); err != nil || empty {
		return &weirv1.SearchResponse{}, err
	}
	if ctx, err = jetstream.ForClient(ctx, 1); err != nil {
		return nil, err
	}
	if err := look.shards(ctx, t); err != nil {
		return nil, fmt.Errorf("cannot search topic %s: %w", c.Name, s.explain(err))
	}
	return look.answer(), nil
}

// search is the state of a backward search.
type search struct {
	service    *Service
	request    *weirv1.SearchRequest
	topic      jetstream.Topic // the shard that is being searched
	partitions []int           // the requested ones of that shard
	start      uint64          // the sequence in that shard before which to search; 0 means its end
	needle     []byte
	limit      int

	found         []*weirv1.Record // the newest first
	size          int
	memory        admission.Reservation
	looked, bytes int
	backTo        time.Time
	before        uint64 // where to continue
	row           uint32
	lower         []byte // for one value at a time
	shower        jetstream.DisplayDecoder
}

// shardShift is the position in a cursor of the number of streams that have been searched. The sequence is below it.
const shardShift = 56

// shards searches the streams that hold the requested partitions, one after the other.
func (l *search) shards(ctx context.Context, t jetstream.Topic) error {
	unwanted := func(p int) bool {
		return len(l.request.GetPartitions()) > 0 && !slices.Contains(l.request.GetPartitions(), uint32(p))
	}
	shards := slices.DeleteFunc(t.Shards(), func(shard jetstream.Topic) bool {
		return len(slices.DeleteFunc(shard.PartitionNumbers(), unwanted)) == 0
	})
	first := uint64(0)
	if l.start = l.request.GetBefore(); len(shards) > 1 {
		first, l.start = l.start>>shardShift, l.start&(1<<shardShift-1)
	}
	for i := first; i < uint64(len(shards)); i++ {
		if i > first && (len(l.found) >= l.limit) {
			l.before = i << shardShift
			return nil
		}
		l.topic, l.partitions = shards[i], slices.DeleteFunc(shards[i].PartitionNumbers(), unwanted)
		if err := l.back(ctx); err != nil || l.before != 0 {
			l.before |= i << shardShift
			return err
		}
		l.start = 0
	}
	return nil
}

func (l *search) back(ctx context.Context) error {
	first, end, err := l.bounds(ctx)
	if err != nil {
		return err
	}
	began, window := time.Now(), uint64(firstWindow)
	for end > first {
		from := max(first, end-min(window, end))
		cut, err := l.window(ctx, from, end)
		if err != nil {
			return err
		}
		if cut {
			return nil
		}
		end = from
		if len(l.found) >= l.limit || l.looked >= searchRecords || l.bytes >= searchBytes || time.Since(began) >= searchTime {
			if end > first {
				l.before = end
			}
			return nil
		}
		window = min(window*4, maxWindow)
	}
	return nil
}

// bounds returns the first sequence of the stream, and the sequence before which to search.
func (l *search) bounds(ctx context.Context) (first, end uint64, err error) {
	first, last, err := jetstream.Bounds(ctx, l.service.options.Conn, l.topic)
	if err != nil {
		return 0, 0, err
	}
	first, end = max(first, 1), last+1
	switch before, at := l.start, l.request.GetBeforeTime(); {
	case before != 0 && l.request.GetBeforeRow() > 0: // a part of that message is requested too
		end = min(end, before+1)
	case before != 0:
		end = min(end, before)
	case at != nil:
		err = l.service.Scan(ctx, l.topic, Range{Since: at.AsTime(), UntilEnd: true}, func(m Message) error {
			end = min(end, m.Sequence)
			return errStop
		})
	}
	return first, end, err
}

// window scans a range of sequences, and keeps the newest matching records. cut reports that there were more than may be returned.
func (l *search) window(ctx context.Context, from, to uint64) (cut bool, err error) {
	var fit []*weirv1.Record // the earliest first
	size := 0
	err = l.service.Scan(ctx, l.topic, Range{From: from, UntilEnd: true, Partitions: l.partitions}, func(m Message) error {
		if m.Sequence >= to {
			return errStop
		}
		partition, ours := l.topic.PartitionOf(m.Subject)
		if !ours {
			return nil
		}
		if l.backTo.IsZero() || m.Time.Before(l.backTo) {
			l.backTo = m.Time
		}
		l.bytes += len(m.Data)
		msg := &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}
		return l.shower.Show(msg, m.Sequence, m.Time, partition, func(f jetstream.Found) error {
			if m.Sequence == l.start && uint32(f.Row) >= l.request.GetBeforeRow() {
				return nil
			}
			l.looked++
			if !l.fits(&f) {
				return nil
			}
			rec := record(f)
			fit, size = append(fit, rec), size+sizeOf(rec)
			if err := l.memory.Resize(ctx, admission.Copies*int64(l.size+size)); err != nil {
				return err
			}
			for len(l.found)+len(fit) > l.limit || len(fit) > 1 && l.size+size > foundBytes {
				size -= sizeOf(fit[0])
				fit[0] = nil
				fit, cut = fit[1:], true
			}
			return nil
		})
	})
	slices.Reverse(fit)
	l.found, l.size = append(l.found, fit...), l.size+size
	if cut && len(l.found) > 0 {
		last := l.found[len(l.found)-1]
		l.before, l.row = last.GetSequence(), last.GetRow()
	}
	return cut, err
}

func (l *search) fits(f *jetstream.Found) bool {
	if want := l.request.Key; want != nil && !bytes.Equal(f.Key, want) {
		return false
	}
	if len(l.needle) == 0 || l.has(f.Value) || l.has(f.Key) {
		return true
	}
	for name, value := range f.Headers {
		if strings.Contains(strings.ToLower(name), string(l.needle)) || l.has(value) {
			return true
		}
	}
	return false
}

// has reports whether text contains the search string, ignoring case.
func (l *search) has(text []byte) bool {
	l.lower = l.lower[:0]
	for _, b := range text {
		if b >= 0x80 {
			return bytes.Contains(bytes.ToLower(text), l.needle)
		}
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		l.lower = append(l.lower, b)
	}
	return bytes.Contains(l.lower, l.needle)
}

func (l *search) answer() *weirv1.SearchResponse {
	out := &weirv1.SearchResponse{Records: l.found, Before: l.before, BeforeRow: l.row, Scanned: uint64(l.looked)}
	if !l.backTo.IsZero() {
		out.OldestScanned = timestamppb.New(l.backTo)
	}
	return out
}

func sizeOf(r *weirv1.Record) int { return len(r.GetKey()) + len(r.GetValue()) + len(r.GetJson()) }
