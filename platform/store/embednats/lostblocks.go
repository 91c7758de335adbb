package embednats

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/store/embednats/storecheck"
)

// Only JetStream's memory shows whether a block was removed by retention or by something else. Like filestores.go, this file
// reaches it by reflection, and checks each name and type.

// checkBlocks reports an open stream as damaged if it has lost one of some blocks, or any block if numbers is nil.
func (g *storeGuard) checkBlocks(store storecheck.Store, numbers []uint64) {
	state := g.streamStore(store.Name())
	if state == nil || state.Type() != server.FileStorage || !g.running() || g.log.writeFailed.Load() || store != storecheck.Stream(g.dir, store.Name()) {
		return
	}
	var damage storecheck.Damage
	closing, failure := fieldAddress[bool](reflect.ValueOf(state), "closing")
	open := false
	err := readLocked(reflect.ValueOf(state), "blks", reflect.Slice, func(blocks reflect.Value) { // JetStream removes files under this lock
		open = failure == nil && !*closing
		for i := 0; open && failure == nil && (numbers == nil || len(numbers) > 0) && i < blocks.Len(); i++ {
			var b messageBlock
			if b, failure = asMessageBlock(blocks.Index(i)); failure == nil && (numbers == nil || slices.Contains(numbers, uint64(*b.number))) {
				b.check(&damage, g.log)
			}
		}
	})
	var now server.StreamState
	state.FastState(&now)
	switch missing := !store.Exists(); {
	case failure != nil || err != nil:
		g.log.log.Warn("cannot check whether a stream has lost a file in this NATS version", "stream", store.Name(), "error", errors.Join(failure, err))
	case !open || g.streamStore(store.Name()) != state: // it is being deleted
	case missing:
		g.report(store, store.MissingDirectory(now.LastSeq))
	case damage.Removed != nil:
		damage.Last = now.LastSeq
		g.report(store, &damage)
	case g.options.Cluster == nil && hasLostData(state) && store.Noted() == nil: // JetStream has noticed it first
		g.checkLostData(store, state)
	}
}

// checkLostData reports the messages that JetStream has dropped since it opened a stream.
func (g *storeGuard) checkLostData(store storecheck.Store, state server.StreamStore) {
	g.mu.Lock()
	known, started, first := g.lost[store.Name()], g.lost != nil, cmp.Or(g.firstBlocks[state], 1)
	g.mu.Unlock()
	now := state.State()
	if now.Lost != nil && firstBlock(state) != first { // JetStream also counts a block that a purge removes during a read
		now.Lost = &server.LostStreamData{Msgs: slices.DeleteFunc(slices.Clone(now.Lost.Msgs), func(n uint64) bool { return n < now.FirstSeq })}
	}
	if lost, ok := errors.AsType[*storecheck.Damage](storecheck.Open{Store: store, Lost: known}.CheckLost(now)); ok && started {
		lost.Last = now.LastSeq
		g.report(store, lost)
	}
}

// firstBlock returns the number of the oldest block that JetStream uses, or 0.
func firstBlock(state server.StreamStore) (number uint32) {
	_ = readLocked(reflect.ValueOf(state), "blks", reflect.Slice, func(blocks reflect.Value) { // checkBlocks reports another layout
		if blocks.Len() > 0 {
			if b, err := asMessageBlock(blocks.Index(0)); err == nil {
				number = *b.number
			}
		}
	})
	return number
}

// hasLostData reports whether JetStream has dropped messages that it could not load. It is much cheaper than State.
func hasLostData(state server.StreamStore) (lost bool) {
	_ = readLocked(reflect.ValueOf(state), "ld", reflect.Pointer, func(data reflect.Value) { lost = !data.IsNil() }) // fails for a memory store
	return lost
}

// checkAllBlocks precedes a stop of JetStream, after which a lost block looks like an expired one.
func (g *storeGuard) checkAllBlocks() {
	streams, _ := streamProgress(g.server) // fails if JetStream is disabled
	for name := range streams {
		g.checkBlocks(storecheck.Stream(g.dir, name), nil)
	}
}

// messageBlock points to the fields of a block in JetStream.
type messageBlock struct {
	number *uint32

	mu       *sync.RWMutex // guards the fields below
	path     *string
	file     **os.File // nil unless JetStream has recently written to the block
	messages *uint64
	first    *uint64 // the sequence of the first message
}

func asMessageBlock(block reflect.Value) (b messageBlock, err error) {
	var errs [6]error
	b.number, errs[0] = fieldAddress[uint32](block, "index")
	b.mu, errs[1] = fieldAddress[sync.RWMutex](block, "mu")
	b.path, errs[2] = fieldAddress[string](block, "mfn")
	b.file, errs[3] = fieldAddress[*os.File](block, "mfd")
	b.messages, errs[4] = fieldAddress[uint64](block, "msgs")
	if id := privateField(block, "first"); id.IsValid() {
		b.first, errs[5] = fieldAddress[uint64](id.Addr(), "seq")
	} else {
		errs[5] = fmt.Errorf("type %s has no field first", block.Type())
	}
	return b, errors.Join(errs[:]...)
}

// check adds the block to damage if its file is missing and cannot be restored.
func (b messageBlock) check(damage *storecheck.Damage, log *logger) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, err := os.Lstat(*b.path); !errors.Is(err, fs.ErrNotExist) {
		return // other checks read the file
	}
	if *b.file != nil {
		err := relink(*b.file, *b.path)
		if err == nil {
			log.log.Warn("a file of a stream was removed while it was open, and has been restored", "file", *b.path)
			return
		}
		log.log.Error("cannot restore a file of a stream that was removed while it was open", "file", *b.path, "error", err)
	}
	if *b.messages > 0 {
		damage.Cause, damage.Removed = cmp.Or(damage.Cause, *b.path+" is missing"), append(damage.Removed, atomic.LoadUint64(b.first))
	}
}

// relink copies an open file that has been removed to its path, and makes its descriptor refer to the copy. Otherwise, the
// messages that JetStream appends would be acknowledged and lost.
func relink(f *os.File, path string) error {
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := durable.Create(path, io.NewSectionReader(f, 0, math.MaxInt64), 0o600); err != nil {
		return err
	}
	restored, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer restored.Close()
	defer unix.CloseOnExec(int(f.Fd()))
	return unix.Dup2(int(restored.Fd()), int(f.Fd()))
}
