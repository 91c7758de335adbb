package lazy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// readyPieces is how many pieces may wait for the task.
	readyPieces = 16
	// stretchPieces is how many neighbouring pieces are read with one access to
	// each segment.
	stretchPieces = 64
	// readersAtOnce is how many pieces are read beside each other that are needed
	// now.
	readersAtOnce = 4
	// inOrder: a batch that needs a sixth of what is left is followed by others
	// that do, and a piece read by itself costs a few times one read in order.
	inOrder = 6
	// fewPieces are read by themselves in any case.
	fewPieces = 16
	// slabBytes is how much room for keys and values is taken at once.
	slabBytes = 64 << 10
	// maxPieceBytes is the size above which a piece is not buffered. One key can have any number of entries.
	maxPieceBytes = 2 << 20
	// entryBytes is the memory of a buffered entry beyond its key and value.
	entryBytes = 128
)

// Retries of a reading that fails: about a minute, then the attempt ends.
const (
	firstRetry = 50 * time.Millisecond
	mostRetry  = 2 * time.Second
	maxTries   = 35
)

// selection is a part of the state: a piece and those that follow it, or individual hashes.
type selection struct {
	number, following int
	hashes            []uint64 // sorted; if set, the other fields are unused
}

// piece is what was read of one piece or of individual hashes, or why it cannot be.
type piece struct {
	selection
	entries []state.Entry
	room    []byte // of the open slab
	bytes   int    // of the entries that were added
	err     error
}

func emptyPiece(number int) piece { return piece{selection: selection{number: number}} }

// oversized reports whether the entries were discarded. The task then streams them into the backend.
func (p *piece) oversized() bool { return p.bytes > maxPieceBytes }

// add copies an entry, whose slices end with the visit.
func (p *piece) add(e state.Entry) {
	if p.bytes += len(e.Key) + len(e.Sub) + len(e.Value) + entryBytes; p.oversized() {
		p.entries, p.room = nil, nil
		return
	}
	e.Key = p.keep(e.Key)
	if e.Sub != nil {
		e.Sub = p.keep(e.Sub)
	}
	e.Value = p.keep(e.Value)
	p.entries = append(p.entries, e)
}

func (p *piece) keep(b []byte) []byte {
	if len(b) > slabBytes/4 {
		return bytes.Clone(b)
	}
	if cap(p.room)-len(p.room) < len(b) {
		p.room = make([]byte, 0, slabBytes)
	}
	n := len(p.room)
	p.room = append(p.room, b...)
	return p.room[n:len(p.room):len(p.room)]
}

// load brings pieces in that are needed now. If they are many of what is left,
// it takes what is read in order until it has them.
func (b *Backend) load(numbers []int) {
	if b.asked += len(numbers); b.asked > fewPieces {
		b.hurry()
	}
	if len(numbers) > fewPieces && len(numbers)*inOrder >= b.left {
		for _, n := range numbers {
			for !b.loaded[n].Load() {
				b.takeFrom(b.ready)
			}
		}
		return
	}
	parts := make([]selection, len(numbers))
	for i, n := range numbers {
		parts[i].number = n
	}
	b.fetchAll(parts)
}

// fetchAll reads parts concurrently and loads them.
func (b *Backend) fetchAll(parts []selection) {
	if len(parts) <= 1 {
		for _, s := range parts {
			b.take(b.fetch(s))
		}
		return
	}
	results := make(chan piece, readersAtOnce)
	var next atomic.Int64
	for range min(readersAtOnce, len(parts)) {
		b.running.Go(func() {
			for {
				i := int(next.Add(1)) - 1
				if i >= len(parts) {
					return
				}
				select {
				case results <- b.fetch(parts[i]):
				case <-b.ctx.Done():
					return
				}
			}
		})
	}
	for range parts {
		b.takeFrom(results)
	}
}

// takeFrom waits for a piece and loads it.
func (b *Backend) takeFrom(pieces <-chan piece) {
	select {
	case p := <-pieces:
		b.take(p)
	case <-b.ctx.Done():
		panic(state.Failure{Err: fmt.Errorf("restore state: %w", context.Cause(b.ctx))})
	}
}

// fetch reads one piece, or individual hashes.
func (b *Backend) fetch(s selection) piece {
	p := piece{selection: s}
	err := b.read(s, func(e state.Entry) error {
		if p.add(e); p.oversized() {
			return errStopped
		}
		return nil
	}, func() { p = piece{selection: s} })
	if !p.oversized() {
		p.err = err
	}
	return p
}

// read visits the entries of a selection. What fails is tried again,
// from the begin: again is told before.
func (b *Backend) read(s selection, visit func(state.Entry) error, again func()) error {
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for try := 1; ; try++ {
		reader := b.reader.Load()
		if reader == nil {
			return context.Canceled // the task has everything
		}
		var err error
		if s.hashes != nil {
			err = reader.Hashes(b.ctx, s.hashes, visit)
		} else {
			first, _ := b.hashes(s.number)
			_, last := b.hashes(s.number + s.following)
			err = reader.Range(b.ctx, first, last, visit)
		}
		switch {
		case err == nil:
			return nil
		case b.ctx.Err() != nil:
			return context.Cause(b.ctx)
		case errors.Is(err, state.ErrDamaged), errors.Is(err, errStopped):
			return err
		case try >= maxTries:
			return fmt.Errorf("failed after %d attempts: %w", try, err)
		case errors.Is(err, blob.ErrNotFound):
			if gone := b.reopen(reader, err); gone != nil {
				return gone
			}
		}
		if try > 1 {
			b.options.Log.Warn("failed to read state; retrying", "operator", b.options.Operator, "try", try, "error", err)
			if !retry.Wait(b.ctx) {
				return context.Cause(b.ctx)
			}
		}
		again()
	}
}

// reopen puts the newest manifest in the place of one whose files were swept. An
// error is final: no newer manifest names the file, or it is damaged.
func (b *Backend) reopen(was *snapshot.Reader, missing error) error {
	b.reopens.Lock()
	defer b.reopens.Unlock()
	if b.reader.Load() != was {
		return nil // another has done it
	}
	if b.options.Newest == nil {
		return missing
	}
	m, err := b.options.Newest(b.ctx)
	if err == nil && m.Meta.Checkpoint <= was.Checkpoint() {
		return missing
	}
	var reader *snapshot.Reader
	if err == nil {
		reader, err = snapshot.OpenReader(b.ctx, b.options.Store, m, b.options.Operator, b.options.Groups)
	}
	switch {
	case err == nil:
		b.reader.CompareAndSwap(was, reader)
	case errors.Is(err, state.ErrDamaged):
		return err
	default: // it may have been swept as well: the next try asks again
		b.options.Log.Warn("failed to open a newer checkpoint while reading state; retrying", "operator", b.options.Operator, "error", err)
	}
	return nil
}

// readAhead reads all pieces, in order of hashes, and such before as are due
// soon. It ends when the task has loaded everything.
func (b *Backend) readAhead() {
	for hurried := false; !hurried; {
		select {
		case <-b.hurried:
			hurried = true
		case numbers := <-b.urgent:
			if !b.readUrgent(numbers) {
				return
			}
		case <-b.ctx.Done():
			return
		}
	}
	for n := 0; n < len(b.loaded); {
		select {
		case numbers := <-b.urgent:
			if !b.readUrgent(numbers) {
				return
			}
			continue
		default:
		}
		if b.loaded[n].Load() {
			n++
			continue
		}
		to := min(len(b.loaded), n+stretchPieces) - 1 // reading over what is loaded costs less than seeking
		if !b.stretch(n, to) {
			return
		}
		n = to + 1
	}
	// The task has yet to take what is in the channel; what is due soon is there.
}

func (b *Backend) readUrgent(numbers []int) bool {
	for _, n := range numbers {
		if !b.loaded[n].Load() && !b.send(b.fetch(selection{number: n})) {
			return false
		}
	}
	return true
}

// errStopped ends a read without a retry.
var errStopped = errors.New("the restore was abandoned")

// stretch reads neighbouring pieces and sends each when it is complete.
func (b *Backend) stretch(from, to int) bool {
	at := emptyPiece(from) // those below are sent
	upTo := func(n int) error {
		for at.number < n {
			if !b.loaded[at.number].Load() && !b.send(at) {
				return errStopped
			}
			at = emptyPiece(at.number + 1)
		}
		return nil
	}
	err := b.read(selection{number: from, following: to - from}, func(e state.Entry) error {
		n := b.number(e.Hash)
		if n < at.number {
			return nil // once more after a failure
		}
		if err := upTo(n); err != nil {
			return err
		}
		if !b.loaded[n].Load() {
			at.add(e)
		}
		return nil
	}, func() { at = emptyPiece(at.number) })
	if err == nil {
		err = upTo(to + 1)
	}
	if err != nil {
		b.send(piece{selection: at.selection, err: err})
	}
	return err == nil
}

func (b *Backend) send(p piece) bool {
	select {
	case b.ready <- p:
		return true
	case <-b.ctx.Done():
		return false
	}
}
