package redis

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// blockFor limits a blocking read, after which the reader checks the stream again.
const blockFor = 5 * time.Second

// reader reads a stream and checks with every read that no entries were lost.
type reader struct {
	*Source
	cursor
	client  *client
	rows    *database.RowReader
	values  [][]byte
	latest  streamInfo // as of the last read
	end     entry      // the last entry of a bounded source
	fresh   bool       // nothing was read yet, and entries trimmed before the first read are not lost
	behind  bool       // the last read returned a full batch
	drained bool       // the last read reached the end of the stream
	count   int        // the most entries of the next read; 0 means firstCount
	skipped *connector.DataLost
	trouble outage.ReadRetry
}

// open connects and either determines the start position or validates the restored one.
func (r *reader) open(ctx context.Context, first bool) (err error) {
	if r.client, err = r.cfg.Server.connect(ctx); err != nil {
		return err
	}
	if err := r.client.checkStream(ctx, r.cfg.Stream); err != nil {
		return err
	}
	var info streamInfo
	if err := r.client.call(ctx, func() (err error) {
		info, err = streamInfoOf(r.client.XInfoStream(ctx, r.cfg.Stream))
		return err
	}); err != nil {
		return err
	}
	r.end = info.last
	if !first {
		return r.check(info)
	}
	switch r.cfg.Start {
	case earliest:
		r.fresh = info.length > 0
	case latest:
		r.at = info.last
	default:
		if r.at, err = parseEntry(r.cfg.Start); err != nil {
			return err
		}
		r.fresh = info.passed(r.at) && r.at.before(info.last)
	}
	return r.check(info)
}

// check applies the on_data_lost policy if entries after the cursor were lost.
func (r *reader) check(info streamInfo) error {
	if start, err := parseEntry(r.cfg.Start); err == nil && r.at == start && info.last.before(start) {
		return nil // the stream has not reached the start position yet
	}
	next, loss := r.cursor.check(info, r.behind)
	if loss != "" && !r.fresh {
		lost := &connector.DataLost{Split: r.cfg.Stream, From: r.at.time, Reason: loss}
		if r.cfg.OnDataLost != connector.SkipLoss {
			return connector.Unrecoverable(lost)
		}
		r.cfg.Server.Log.Warn("stream entries were lost", "stream", r.cfg.Stream, "error", lost)
		r.skipped = lost
	}
	r.cursor = next
	return nil
}

// Position returns the reader's position.
func (r *reader) Position() connector.Position {
	p := position{Entry: r.at.String()}
	if r.counted {
		p.Added = &r.added
	}
	text, err := json.Marshal(p)
	if err != nil {
		panic("redis: encode position: " + err.Error())
	}
	return text
}

// Next returns the next entries. It retries while the server is unavailable.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		if r.cfg.Bounded && r.skipped == nil && (r.drained || !r.at.before(r.end)) {
			return connector.Fetch{}, io.EOF
		}
		entries, err := r.poll(ctx)
		if err != nil {
			r.client.close()
			if err := r.trouble.Wait(ctx, r.cfg.Server.Log, "stream "+r.cfg.Stream, err); err != nil {
				return connector.Fetch{}, fmt.Errorf("cannot read stream %s: %w", r.cfg.Stream, err)
			}
			continue
		}
		r.trouble.Over()
		idle := r.drained && len(entries) == 0 && r.skipped == nil
		r.behind = fetchsize.From(ctx).Reached(len(entries)) || len(entries) == r.maxEntries()
		r.weigh(entries)
		if r.drained = !r.behind; !idle {
			return r.fetch(entries)
		}
	}
}

// XREAD limits only the number of entries, so the reader derives that number from the sizes that it has seen.
const (
	readBytes  = 4 << 20
	firstCount = 16
	// countGrowth limits how much larger a read is than the one before, in case later entries are larger.
	countGrowth = 16
)

func (r *reader) maxEntries() int { return cmp.Or(r.count, firstCount) }

// weigh sets the size of the next read.
func (r *reader) weigh(entries []goredis.XMessage) {
	size := 0
	for _, e := range entries {
		for name, value := range e.Values {
			text, _ := value.(string)
			size += len(name) + len(text)
		}
	}
	if size > 0 {
		r.count = max(min(readBytes/(size/len(entries)+1), countGrowth*r.maxEntries(), fetchsize.Full), 1)
	}
}

// poll returns the entries after the cursor. If the previous call reached the end of the stream, it first waits for one.
func (r *reader) poll(ctx context.Context) (entries []goredis.XMessage, err error) {
	if !r.client.usable() {
		if r.client, err = r.cfg.Server.connect(ctx); err != nil {
			return nil, err
		}
	}
	if r.drained && !r.cfg.Bounded {
		if err := r.client.call(ctx, func() error {
			return ignoreNil(r.client.XRead(ctx, &goredis.XReadArgs{Streams: []string{r.cfg.Stream, r.at.String()}, Count: 1, Block: blockFor}).Err())
		}); err != nil {
			return nil, err
		}
	}
	for {
		from := r.at
		entries, info, err := r.read(ctx)
		if err == nil {
			err = r.check(info)
		}
		if err != nil {
			return nil, err
		}
		if r.at == from { // otherwise the stream was recreated and is read from its start
			r.fresh, r.latest = false, info
			return entries, nil
		}
	}
}

// read returns the entries after the cursor and the state of the stream just after reading them. Redis executes the
// two commands of the pipeline back to back. If a trim nevertheless gets between them, the reader was at the very edge
// of the stream, and the worst result is a loss reported too early.
func (r *reader) read(ctx context.Context) (entries []goredis.XMessage, info streamInfo, err error) {
	err = r.client.call(ctx, func() error {
		pipe := r.client.Pipeline()
		read := pipe.XRead(ctx, &goredis.XReadArgs{Streams: []string{r.cfg.Stream, r.at.String()}, Count: int64(min(fetchsize.From(ctx).Room(0), r.maxEntries())), Block: -1})
		state := pipe.XInfoStream(ctx, r.cfg.Stream)
		_, _ = pipe.Exec(ctx) // each command holds its own error
		streams, err := read.Result()
		if err := ignoreNil(err); err != nil {
			return err
		}
		if len(streams) > 0 {
			entries = streams[0].Messages
		}
		info, err = streamInfoOf(state)
		return err
	})
	return entries, info, err
}

// ignoreNil treats an empty reply as a success.
func ignoreNil(err error) error {
	if errors.Is(err, goredis.Nil) {
		return nil
	}
	return err
}

// fetch decodes entries and advances the cursor.
func (r *reader) fetch(entries []goredis.XMessage) (fetch connector.Fetch, err error) {
	for _, e := range entries {
		id, err := parseEntry(e.ID)
		if err != nil {
			return fetch, fmt.Errorf("cannot read stream %s: invalid entry ID %q: %w", r.cfg.Stream, e.ID, err)
		}
		if r.cfg.Bounded && r.end.before(id) {
			r.drained = true
			break
		}
		r.at = id
		r.added++
		for i := range r.values {
			r.values[i] = nil
			if value, ok := e.Values[r.cfg.Schema.Fields[i].Name].(string); ok {
				r.values[i] = []byte(value)
				fetch.Bytes += len(r.cfg.Schema.Fields[i].Name) + len(value)
			}
		}
		if r.cfg.CheckNames {
			err = checkNames(r.cfg.Schema, r.values, e.Values)
		}
		misnamed := err != nil
		if !misnamed {
			err = r.rows.Row(r.values)
		}
		if err != nil {
			rejected := r.rows.Reject(r.values, id.time, fmt.Sprintf("stream %s, entry %s", r.cfg.Stream, id), err)
			if misnamed {
				rejected.Record.Value, _ = json.Marshal(e.Values) // they are strings
			}
			fetch.Rejected = append(fetch.Rejected, rejected)
			continue
		}
		r.rows.EndRead(int64(id.time)*1000, id.time, int32(id.number))
	}
	if r.latest.counts && r.at == r.latest.last {
		r.added, r.counted = r.latest.added, true
	}
	if r.rows.Len() > 0 {
		fetch.Batch = r.rows.Finish(r.rows.Origin, 0)
	}
	if fetch.Drained = r.drained; !r.drained {
		fetch.Lag = 1 // the exact number is unknown
	}
	fetch.After, fetch.Skipped, r.skipped = r.Position(), r.skipped, nil
	return fetch, nil
}

// Close disconnects.
func (r *reader) Close() error {
	r.client.close()
	return nil
}
