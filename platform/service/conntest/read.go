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
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/format/json"
)

const (
	rowsWanted  = 3
	mostSplits  = 64              // that are read for them
	quietAfter  = 4 * time.Second // a source that is connected, and gives nothing, has nothing now
	pause       = time.Second     // nor has one that gave some records, and then none for so long
	forgetLimit = 10 * time.Second
)

// read takes the first rows that come.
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
	if s, ok := src.(connector.OwnerSetter); ok {
		owner := connector.Owner("trial", rand.Text())
		s.Own(owner)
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
		t.said.Saw = "connected; no records are available yet"
	case n == 1:
		t.said.Saw = "a record was read"
	default:
		t.said.Saw = fmt.Sprintf("%d records were read", n)
	}
	if names := slices.Sorted(maps.Keys(t.lacking)); len(t.said.Rows) > 0 && len(names) > 0 { // misspelt ones, mostly
		t.said.Saw += ", without a value for " + strings.Join(names, ", ")
	}
	return nil
}

const source0 = 0 // the output that has the rows

// forget leaves nothing behind in the other system.
func (t *trial) forget(ctx context.Context, owner string) {
	ctx, cancel := context.WithTimeout(ctx, forgetLimit)
	defer cancel()
	if err := connectors.Forget(ctx, t.env, t.Connector, t.Options, owner); err != nil {
		t.env.Log.Warn("cannot remove the resources that the connection test created in the external system", "connector", t.Connector, "error", err)
	}
}

// brought is what a split gave.
type brought struct {
	connector.Fetch
	err error
}

// take reads splits beside each other until there are enough rows, or nothing comes.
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

// readSplit sends what a split gives, until that is all for now.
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

// show keeps the first rows as texts. A record that cannot be read is what most often is wrong.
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
