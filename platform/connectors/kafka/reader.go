package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/recordmeta"
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// reader reads one partition.
type reader struct {
	*Source
	partition int32
	feed      *feed
	rows      *rowdecoder.Decoder
	runs      format.Runs
	keys      *format.KeyWatch // can be nil
	headers   bool             // the columns include the headers
	follows   bool             // the caller requests the trace contexts of records
	forwards  bool             // see connector.Caller.ForwardsRetractions

	pos     position
	resumed int64         // the records before this offset are only read to compare pos.Last
	record  format.Record // the record being decoded; a local variable in decode would be allocated per record
	page    page          // the current page
	end     int64         // the last known end offset of the partition
	last    int64         // the end offset if bounded, otherwise -1
	held    bool          // the reader pauses at last instead of ending
	empty   bool          // no records were pending when it was opened
	drained bool
	deletes deleteWatch
	// unkeyedRetraction is set if forwards is, and the current fetch has a retraction without a record key.
	unkeyedRetraction bool
	// uncommitted is set if an open transaction hides records, and reportedUncommitted if the latest fetch said so.
	uncommitted, reportedUncommitted bool
	skipped                          *connector.DataLost // until a fetch reports it
	unready                          error               // why the reader cannot continue
}

func (s *Source) open(ctx context.Context, partition int32, after connector.Position) (*reader, error) {
	r := &reader{Source: s, partition: partition, keys: connector.KeyWatchOf(ctx), follows: connector.CallerOf(ctx).Follows, last: -1, headers: s.cfg.Schema.Index("headers") >= 0 || slices.Contains(s.cfg.Metadata, recordmeta.Headers)}
	r.forwards = s.cfg.Retracts && connector.CallerOf(ctx).ForwardsRetractions
	var err error
	if after != nil {
		if r.pos, err = parsePosition(after); err != nil {
			return nil, err
		}
	}
	now, err := s.look(ctx)
	if err != nil {
		return nil, err
	}
	if after != nil {
		err = r.verify(now)
	} else {
		r.pos = position{Topic: now.topic}
		r.pos.Offset, err = s.begin(ctx, partition, now)
	}
	if err != nil {
		return nil, err
	}
	if r.end, err = s.offset(now.end, partition); err != nil {
		return nil, err
	}
	high, err := s.offset(now.high, partition)
	if err != nil {
		return nil, err
	}
	r.uncommitted = r.end < high && !s.cfg.Uncommitted
	if s.cfg.Bounded {
		r.last = r.end
	}
	if hold, ok := s.hold[strconv.Itoa(int(partition))]; ok {
		r.last, r.held = hold, true
	}
	r.empty = r.pos.Offset >= r.end
	decoder := s.cfg.NewDecoder()
	r.rows, r.runs = r.newRows(decoder), format.NewRuns(decoder)
	from := r.pos.Offset
	if start, err := s.offset(now.start, partition); err == nil && r.pos.Last != (recordStamp{}) && r.pos.Last.Offset >= start {
		from, r.resumed = min(r.pos.Last.Offset, from), from
	}
	r.feed = s.fetcher.open(partition, from)
	return r, nil
}

// verify checks that the records after the position still exist, or continues after the lost ones.
func (r *reader) verify(now standing) error {
	start, err := r.offset(now.start, r.partition)
	if err != nil {
		return err
	}
	end, err := r.offset(now.high, r.partition)
	if err != nil {
		return err
	}
	at, topic := uint64(r.pos.Offset), r.pos.Topic
	r.pos.Topic = now.topic
	switch {
	case topic != "" && now.topic != "" && topic != now.topic:
		return r.lose(connector.DataLost{From: at, Reason: "the topic was deleted and recreated"}, start)
	case r.pos.Offset < start:
		return r.lose(connector.DataLost{From: at, To: uint64(start) - 1, Messages: uint64(start) - at,
			Reason: "the records were deleted before they were read, by the topic's retention policy or manually"}, start)
	case r.pos.Offset > end:
		return r.lose(connector.DataLost{From: uint64(end), To: at - 1, Reason: "the partition was truncated and now ends before the position that was already read"}, end)
	}
	return nil
}

// lose reports lost records or skips them, as configured.
func (r *reader) lose(lost connector.DataLost, next int64) error {
	lost.Split = fmt.Sprintf("%s/%d", r.cfg.Topic, r.partition)
	if r.cfg.OnDataLost != connector.SkipLoss {
		return &lost
	}
	r.cfg.Log.Warn("skipping lost records", "error", &lost)
	r.skipped, r.pos.Offset, r.pos.Last, r.resumed = &lost, next, recordStamp{}, min(r.resumed, next)
	return nil
}

// Hooks implements connector.HookProvider.
func (r *reader) Hooks() connector.ReaderHooks {
	return connector.ReaderHooks{Waiting: r.Waiting}
}

// Next returns the records that have arrived.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if r.empty {
		r.empty, r.drained = false, true
		return r.finish(connector.Fetch{}), nil
	}
	for {
		if r.unready != nil {
			return connector.Fetch{}, r.unready
		}
		if r.last >= 0 && r.pos.Offset >= r.last {
			if r.held {
				return connector.Fetch{After: r.Position(), Hold: connector.AtHold}, nil
			}
			return connector.Fetch{}, io.EOF
		}
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		if r.page.spent() {
			if err := r.turn(ctx); err != nil {
				return connector.Fetch{}, err
			}
			if r.page.spent() && r.drained && r.uncommitted != r.reportedUncommitted {
				return r.finish(connector.Fetch{}), nil
			}
			if r.page.spent() {
				continue // reading continues at another offset
			}
		}
		var fetch connector.Fetch
		from := r.pos
		if err := r.decode(&fetch, fetchsize.From(ctx)); err != nil {
			return connector.Fetch{}, err
		}
		err := r.checkCompaction(ctx, from)
		if err == nil {
			err = r.checkRetractions(ctx)
		}
		if err != nil {
			r.pos, r.unready = from, err
			if fetch.Batch != nil {
				fetch.Batch.Release()
			}
			return connector.Fetch{}, err
		}
		if fetch.Batch != nil || fetch.Rejected != nil || r.skipped != nil || r.pos.Offset >= r.end && (!r.drained || r.uncommitted != r.reportedUncommitted) {
			return r.finish(fetch), nil //nolint:nilerr // the fetch reports the skipped loss
		}
	}
}

// turn waits for the next page.
func (r *reader) turn(ctx context.Context) error {
	pg, err := r.feed.next(ctx)
	if err != nil {
		return err
	}
	if pg.err != nil {
		return r.recover(ctx, pg.err)
	}
	r.uncommitted = pg.uncommitted() && !r.cfg.Uncommitted
	if r.page, r.end = pg, pg.stable; r.cfg.Uncommitted || r.end < 0 {
		r.end = pg.high
	}
	if r.last >= 0 && !r.held {
		r.end = min(r.end, r.last)
	}
	return nil
}

func (r *reader) newRows(decoder format.Decoder) *rowdecoder.Decoder {
	// The prefix distinguishes the origin from any Weir topic.
	cfg := rowdecoder.Config{Origin: "kafka:" + r.cfg.Topic, Partition: r.partition, Topic: r.cfg.Topic, Metadata: r.cfg.Metadata, Traces: r.follows}
	if r.forwards {
		cfg.Complete = r.noteRetractions
	}
	return rowdecoder.New(batch.NewBuilder(r.cfg.Schema), decoder, cfg)
}

// decode converts the records of the current page to rows.
func (r *reader) decode(fetch *connector.Fetch, limit *fetchsize.Limit) error {
	var rec entry
	for r.rows.Len() < connector.MaxBatchRows && !limit.Reached(r.rows.Len()) {
		if room := min(int(r.page.left), limit.Room(r.rows.Len())); r.runs.Due(room) && r.decodeRun(fetch, room) {
			continue
		}
		more, err := r.page.next(&rec)
		if err != nil {
			return fmt.Errorf("topic %s, partition %d: %w", r.cfg.Topic, r.partition, err)
		}
		r.pos.Offset = max(r.pos.Offset, r.page.at)
		if r.last >= 0 && r.pos.Offset > r.last { // the records before it were removed by compaction
			r.pos.Offset, more = r.last, false
		}
		if !more {
			break
		}
		if rec.offset < r.resumed {
			if err := r.compareLast(&rec); err != nil {
				return err
			}
			continue
		}
		before := r.pos.Last
		r.pos.Last = recordStamp{rec.offset, rec.millis}
		if rec.value == nil && !r.cfg.Tombstones {
			continue
		}
		fetch.Bytes += len(rec.key) + len(rec.value)
		r.record = format.Record{Key: rec.key, Value: rec.value, TimeMicros: rec.micros(), Keys: r.keys}
		if r.headers || r.follows || r.cfg.Framed || len(rec.value) == 0 || len(rec.key) > 0 && rec.key[0] == '{' { // see rowkey.EmptyHeader and FormHeader
			r.record.Headers = rec.named()
		}
		if err := r.rows.Decode(&r.record, connector.Offset{Sequence: uint64(rec.offset)}); err != nil {
			if unready := (*format.Unready)(nil); errors.As(err, &unready) {
				r.unready, r.pos.Offset = fmt.Errorf("topic %s, partition %d: %w", r.cfg.Topic, r.partition, err), rec.offset
				r.pos.Last = before
				break
			}
			fetch.Rejected = append(fetch.Rejected, r.reject(&rec, err))
		}
	}
	r.rows.Take(fetch)
	return nil
}

// compareLast reports a loss if rec has taken the place of the last record that was read before a restart.
func (r *reader) compareLast(rec *entry) error {
	if last := r.pos.Last; last == (recordStamp{}) || rec.offset != last.Offset || rec.millis == last.Millis {
		return nil
	}
	reason := fmt.Sprintf("the record at offset %d is not the one that was read: the brokers have lost records and reused their offsets", rec.offset)
	return r.lose(connector.DataLost{From: uint64(rec.offset), To: uint64(r.resumed) - 1, Reason: reason}, r.resumed)
}

func (r *reader) reject(rec *entry, err error) connector.Rejected {
	r.record.Headers = rec.named()
	position := fmt.Sprintf("%s partition %d offset %d", r.cfg.Topic, r.partition, rec.offset)
	return r.rows.Reject(&r.record, connector.Offset{Sequence: uint64(rec.offset)}, position, err)
}

func (r *reader) finish(fetch connector.Fetch) connector.Fetch {
	fetch.After = r.Position()
	fetch.Lag = uint64(max(r.end-r.pos.Offset, 0))
	r.drained, fetch.More = fetch.Lag == 0, fetch.Lag > 0
	r.reportedUncommitted = r.drained && r.uncommitted
	fetch.Drained, fetch.Uncommitted = r.drained, r.reportedUncommitted
	fetch.Skipped, r.skipped = r.skipped, nil
	return fetch
}

// recover diagnoses a partition that the client has stopped fetching, and resumes it if possible.
func (r *reader) recover(ctx context.Context, why error) error {
	var cut *cutError
	isCut := errors.As(why, &cut)
	if !isCut && !errors.Is(why, kerr.OffsetOutOfRange) && !errors.Is(why, kerr.UnknownTopicID) {
		return r.client.explain(why)
	}
	now, err := r.refresh(ctx)
	if err != nil {
		return err
	}
	if isCut && cut.end < r.pos.Offset {
		err = r.lose(connector.DataLost{From: uint64(cut.end), To: uint64(r.pos.Offset) - 1, Reason: "the brokers have lost these records: " + why.Error()}, cut.end)
	} else {
		err = r.verify(now)
	}
	if err == nil {
		r.page = page{}
		r.feed.again(r.pos.Offset)
	}
	return err
}

// Position returns the reader's position.
func (r *reader) Position() connector.Position { return r.pos.encode() }

// Waiting returns the number of records after the reader's position.
func (r *reader) Waiting(ctx context.Context) (uint64, error) {
	now, err := r.look(ctx)
	if err != nil {
		return 0, err
	}
	end, err := r.offset(now.end, r.partition)
	return uint64(max(end-r.pos.Offset, 0)), err
}

// Close closes the reader.
func (r *reader) Close() error {
	r.feed.close()
	return nil
}
