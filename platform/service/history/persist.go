package history

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"
)

// The interval, the shutdown timeout and the page size for persisting the history.
const (
	keepEvery = 10 * time.Second // the most history that a kill can lose
	lastLimit = 2 * time.Second  // for the final write at shutdown
	rowsAPage = 500
)

// Log stores pages for a day.
type Log interface {
	// Append returns a number with which the page can be deleted.
	Append(ctx context.Context, page []byte) (uint64, error)
	Drop(ctx context.Context, page uint64) error
	Read(ctx context.Context, take func(page []byte) error) error
}

// row is the stored form of one step of a pipeline. A later row for the same step includes it.
type row struct {
	UID    string  `json:"uid"`
	Point  *Point  `json:"p,omitempty"`
	Events []Event `json:"e,omitempty"`
}

// Keep persists the history while leads returns true, and loads the stored history when leadership
// starts.
func (b *Store) Keep(ctx context.Context, log Log, leads func() bool, known func(uid string) bool, clock func() time.Time, say *slog.Logger) {
	tick := time.NewTicker(keepEvery)
	defer tick.Stop()
	led := false
	k := keeper{book: b, log: log}
	for {
		if led != leads() {
			if led = !led; !led {
				b.resign()
			} else if err := k.load(ctx, known, clock()); err != nil && ctx.Err() == nil {
				say.Warn("cannot load the pipeline history; starting with an empty history", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			if led {
				last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLimit)
				defer cancel()
				_ = k.store(last, clock().Unix()+coarseStep) // permanently, although the step is open and may lack seconds
			}
			return
		case <-tick.C:
		}
		if led {
			if err := k.store(ctx, clock().Unix()); err != nil && ctx.Err() == nil {
				say.Debug("failed to store the pipeline history", "error", err)
			}
		}
	}
}

// keeper persists a Store.
type keeper struct {
	book *Store
	log  Log
	open []uint64 // pages with an open step, which the next pages supersede
}

// load restores the stored history of the pipelines that exist.
func (k *keeper) load(ctx context.Context, known func(uid string) bool, now time.Time) error {
	b, oldest := k.book, now.Unix()-coarseStep*coarseKept
	b.mu.Lock()
	b.stored = now.Unix() - now.Unix()%coarseStep // earlier steps are stored
	b.mu.Unlock()
	k.open = nil
	stored := map[string]*line{}
	err := k.log.Read(ctx, func(page []byte) error {
		var rows []row
		if err := json.Unmarshal(page, &rows); err != nil {
			return err
		}
		for _, r := range rows {
			if !known(r.UID) {
				continue
			}
			l := stored[r.UID]
			if l == nil {
				l = &line{coarse: series{step: coarseStep, kept: coarseKept}}
				stored[r.UID] = l
			}
			if r.Point != nil && r.Point.At >= oldest {
				l.coarse.put(*r.Point)
			}
			for _, e := range r.Events {
				if !slices.Contains(l.events, e) {
					l.note(e)
				}
			}
		}
		return nil
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	for uid, before := range stored {
		if l := b.line(uid); l != nil {
			l.follow(before)
		}
	}
	return err
}

// follow merges in the history that earlier servers have stored.
func (l *line) follow(before *line) {
	events := slices.Clone(before.events)
	for _, e := range l.events {
		if !slices.Contains(events, e) {
			events = append(events, e)
		}
	}
	slices.SortStableFunc(events, func(a, b Event) int { return int(a.At - b.At) })
	l.events = events[max(len(events)-maxEvents, 0):]
	if l.told = slices.IndexFunc(l.events, func(e Event) bool { return !slices.Contains(before.events, e) }); l.told < 0 {
		l.told = len(l.events)
	}

	points, own := before.coarse.points, l.coarse.points
	if len(points) == 0 {
		return
	}
	l.begun = points[len(points)-1]
	if len(own) > 0 {
		n, both := before.coarse.find(own[0].At)
		if both { // each has a part of that step
			l.begun = points[n]
			points[n].merge(&own[0])
			own[0] = points[n]
		}
		points = points[:n]
	}
	l.coarse.points = append(points, own...)
}

// store persists the activity since its previous call. It rewrites a step that is still open, and drops the earlier
// pages of that step.
func (k *keeper) store(ctx context.Context, now int64) error {
	b := k.book
	to := now - now%coarseStep
	rows, told, ended := b.due(to)
	pages, err := k.write(ctx, rows)
	b.mu.Lock()
	switch {
	case err != nil:
		b.moved = true
	case ended:
		b.stored = max(b.stored, to)
		for uid, n := range told {
			if l := b.pipelines[uid]; l != nil {
				l.told = max(l.told, min(n, len(l.events)))
			}
		}
	}
	b.mu.Unlock()
	if err != nil || len(pages) == 0 {
		return err
	}
	old := k.open
	if k.open = pages; ended {
		k.open = nil
	}
	for _, page := range old {
		err = errors.Join(err, k.log.Drop(ctx, page)) // a page that remains is harmless
	}
	return err
}

func (k *keeper) write(ctx context.Context, rows []row) (pages []uint64, err error) {
	for some := range slices.Chunk(rows, rowsAPage) {
		text, err := json.Marshal(some)
		if err != nil {
			return pages, err
		}
		page, err := k.log.Append(ctx, text)
		if err != nil {
			return pages, err
		}
		pages = append(pages, page)
	}
	return pages, nil
}

// due returns the rows that are not stored permanently, if there is new activity or a step has ended.
func (b *Store) due(to int64) (rows []row, told map[string]int, ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ended = to > b.stored
	if !ended && !b.moved {
		return nil, nil, false
	}
	b.moved = false
	told = map[string]int{}
	for uid, l := range b.pipelines {
		first, _ := l.coarse.find(b.stored)
		for _, p := range l.coarse.points[first:] {
			rows = append(rows, row{UID: uid, Point: &p})
		}
		if l.told < len(l.events) {
			rows = append(rows, row{UID: uid, Events: slices.Clone(l.events[l.told:])})
			told[uid] = len(l.events)
		}
	}
	return rows, told, ended
}

// errEnough stops reading.
var errEnough = errors.New("enough")
