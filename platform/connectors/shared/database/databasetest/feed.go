package databasetest

import (
	"context"
	"strconv"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// Feed is a source of consecutive numbers from 0, with Schema, for testing sinks. It outlives the processes that read
// it.
type Feed struct {
	mu   sync.Mutex
	last int
}

// Put adds n numbers. Only readers that are opened afterward see them.
func (f *Feed) Put(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last += n
}

// Splits implements connector.Source.
func (f *Feed) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: "all"}}, nil
}

// Open implements connector.Source.
func (f *Feed) Open(_ context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	at := 0
	if after != nil {
		var err error
		if at, err = strconv.Atoi(string(after)); err != nil {
			return nil, err
		}
	}
	return &feeder{f, at}, nil
}

// Close implements connector.Source.
func (f *Feed) Close() error { return nil }

// fed is the number of rows per fetch, chosen so that checkpoints split the rows of one Put.
const fed = 7

type feeder struct {
	of *Feed
	at int
}

func (r *feeder) Next(ctx context.Context) (connector.Fetch, error) {
	r.of.mu.Lock()
	n := min(fed, r.of.last-r.at)
	r.of.mu.Unlock()
	if n == 0 {
		<-ctx.Done()
		return connector.Fetch{}, ctx.Err()
	}
	b := Rows(r.at, n)
	r.at += n
	return connector.Fetch{Batch: b, After: r.Position()}, nil
}

func (r *feeder) Position() connector.Position { return connector.Position(strconv.Itoa(r.at)) }

func (r *feeder) Close() error { return nil }
