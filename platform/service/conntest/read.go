package conntest

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/panics"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

const (
	rowsWanted  = 3
	mostSplits  = 64              // the number of splits that are read to find those rows
	quietAfter  = 4 * time.Second // a connected source that returns nothing for this long is considered empty
	pause       = time.Second     // the same, for a source that has returned some records
	forgetLimit = 10 * time.Second
)

// read reads the first rows that arrive.
func (t *trial) read(ctx context.Context) error {
	rows, err := schema.Parse(t.operator.Outputs[source0])
	if err != nil {
		return err
	}
	src, err := connectors.OpenSource(ctx, t.env, t.Connector, t.Options, rows)
	if err != nil {
		return err
	}
	defer src.Close()
	if own := connector.SourceHooksOf(src).Own; own != nil {
		owner := connector.Owner("trial", rand.Text())
		own(owner)
		defer t.forget(context.WithoutCancel(ctx), owner)
	}
	splits, err := src.Splits(ctx)
	if err != nil {
		return err
	}
	t.lacking = make(map[string]bool, len(rows.Fields))
	for _, f := range rows.Fields {
		t.lacking[f.Name] = true
	}
	err = t.take(ctx, src, splits[:min(len(splits), mostSplits)], json.NewEncoder(rows))
	switch n := len(t.said.Rows); {
	case err != nil:
		return err
	case n == 0:
		t.said.Result = "connected; no records are available yet"
	case n == 1:
		t.said.Result = "a record was read"
	default:
		t.said.Result = fmt.Sprintf("%d records were read", n)
	}
	if names := slices.Sorted(maps.Keys(t.lacking)); len(t.said.Rows) > 0 && len(names) > 0 { // usually misspelled columns
		t.said.Result += ", without a value for " + strings.Join(names, ", ")
	}
	return nil
}

const source0 = 0 // the output that has the rows

// forget removes the resources that the test created in the external system.
func (t *trial) forget(ctx context.Context, owner string) {
	ctx, cancel := context.WithTimeout(ctx, forgetLimit)
	defer cancel()
	if err := connectors.Forget(ctx, t.env, t.Connector, t.Options, owner); err != nil {
		t.env.Log.Warn("cannot remove the resources that the connection test created in the external system", "connector", t.Connector, "error", err)
	}
}

// brought is the result of one read from a split.
type brought struct {
	connector.Fetch
	err error
}

// take reads splits concurrently until there are enough rows or no more arrive.
func (t *trial) take(ctx context.Context, src connector.Source, splits []connector.Split, encoder *json.Encoder) error {
	ctx, stop := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	news := make(chan brought)
	for _, split := range splits {
		reading.Go(func() { readSplit(ctx, src, split, news) })
	}
	quiet := time.NewTimer(patience)
	defer quiet.Stop()
	for open := len(splits); open > 0 && len(t.said.Rows) < rowsWanted; {
		select {
		case b := <-news:
			quiet.Reset(quietAfter)
			if b.err != nil && !connector.AtEnd(b.err) {
				return b.err
			}
			if b.err != nil || b.Drained {
				open--
			}
			if err := t.show(b.Fetch, encoder); err != nil {
				return err
			}
			if len(t.said.Rows) > 0 {
				quiet.Reset(pause)
			}
		case <-quiet.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// readSplit sends the fetches of a split until no more are available.
func readSplit(ctx context.Context, src connector.Source, split connector.Split, news chan<- brought) {
	send := func(b brought) bool {
		select {
		case news <- b:
			return true
		case <-ctx.Done():
			if b.Batch != nil {
				b.Batch.Release()
			}
			return false
		}
	}
	defer func() {
		if value := recover(); value != nil {
			send(brought{err: panics.New(value)})
		}
	}()
	r, err := src.Open(ctx, split, nil)
	if err != nil {
		send(brought{err: err})
		return
	}
	defer r.Close()
	if !send(brought{}) { // it is connected
		return
	}
	for {
		f, err := r.Next(ctx)
		if !send(brought{f, err}) || err != nil || f.Drained {
			return
		}
	}
}

// show stores the first rows as JSON strings. An undecodable record is the most common problem.
func (t *trial) show(f connector.Fetch, encoder *json.Encoder) error {
	if b := f.Batch; b != nil {
		defer b.Release()
		for i, f := range b.Schema.Fields {
			for row := 0; row < b.Len() && t.lacking[f.Name]; row++ {
				if !b.Columns[i].Null(b.Row(row)) {
					delete(t.lacking, f.Name)
				}
			}
		}
		for i := 0; i < b.Len() && len(t.said.Rows) < rowsWanted; i++ {
			t.said.Rows = append(t.said.Rows, string(encoder.Append(nil, b.Columns, b.Row(i))))
		}
	}
	if len(f.Rejected) > 0 {
		return fmt.Errorf("the record at %s cannot be read: %s", f.Rejected[0].Position, f.Rejected[0].Reason)
	}
	return nil
}
