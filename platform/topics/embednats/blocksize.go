package embednats

import (
	"context"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
)

// NATS holds the whole last block of each active stream in memory, and reads it again after an idle period. Its blocks
// have 8 MiB at any rate, so slow streams get smaller ones. See ADR 194.
const (
	resizeInterval = time.Second
	// A block holds at least the input of about blockIntervals intervals. Idle intervals do not count, so that a stream
	// with periodic bursts keeps large blocks.
	blockIntervals = 60
	// A stream has at most one block per bytesPerBlockCount of the block size, because each block takes 1 KiB of memory.
	bytesPerBlockCount = 256
	// minResizedBytes exempts new streams, whose rate is not known yet.
	minResizedBytes = 128 << 10
)

// NATS keeps a block in memory for ten seconds after its last read, so a stream with a reader would take ten times its bytes
// per second. The blocks of a stream that receives fastBytes per interval expire after fastExpiry instead.
const (
	fastBytes  = 4 << 20
	fastExpiry = time.Second
)

// smallBlockSizes are the sizes of NATS's pooled buffers below its default block size.
var smallBlockSizes = [...]uint64{256 << 10, 1 << 20, 4 << 20}

// blockSizeFor returns the block size for a stream's stored and recently written bytes. It is at most NATS's own choice.
func blockSizeFor(stored, recent, original uint64) uint64 {
	for _, size := range smallBlockSizes {
		if stored >= minResizedBytes && recent <= size && stored/size <= size/bytesPerBlockCount {
			return min(size, original)
		}
	}
	return original
}

// blockSizer adapts the block sizes of an account's streams to their rates.
type blockSizer struct {
	account *server.Account
	streams map[server.StreamStore]*sizedStream
	steps   uint64
}

type sizedStream struct {
	filestore.Store
	original, size         uint64 // NATS's block size and the current one; 0 if the stream is exempt
	originalExpiry, expiry time.Duration
	totals                 totals // at the last step
	recent                 uint64 // the bytes written, decaying with each active interval
	seenAt                 uint64 // the last step that listed the stream
}

// adaptBlockSizes runs until ctx ends. An error means that this NATS version is not supported.
func adaptBlockSizes(ctx context.Context, l *launcher) error {
	for sizer := newBlockSizer(nil); ; {
		sizer.account = l.get().GlobalAccount()
		if err := sizer.step(); err != nil || !backoff.Sleep(ctx, resizeInterval) {
			return err
		}
	}
}

func newBlockSizer(account *server.Account) *blockSizer {
	return &blockSizer{account: account, streams: map[server.StreamStore]*sizedStream{}}
}

func (b *blockSizer) step() error {
	stores, err := filestore.Streams(b.account)
	if err != nil {
		return err
	}
	b.steps++
	var state server.StreamState
	for _, store := range stores {
		s, now := b.streams[store], totalsOf(store, &state)
		if s == nil {
			if s, err = newSizedStream(store, now); err != nil {
				return err
			}
			b.streams[store] = s
		}
		s.seenAt = b.steps
		s.adapt(now)
	}
	for store, s := range b.streams {
		if s.seenAt != b.steps {
			delete(b.streams, store)
		}
	}
	return nil
}

func newSizedStream(store server.StreamStore, now totals) (s *sizedStream, err error) {
	s = &sizedStream{totals: now}
	if store.Type() != server.FileStorage {
		return s, nil
	}
	if s.Store, err = filestore.Of(store); err != nil {
		return nil, err
	}
	config := s.Config()
	if s.originalExpiry, s.expiry = config.CacheExpire, config.CacheExpire; config.Compression == server.NoCompression { // NATS rewrites each full block to compress it
		s.original, s.size = config.BlockSize, config.BlockSize
	}
	return s, nil
}

func (s *sizedStream) adapt(now totals) {
	expiry := s.originalExpiry
	if now.sequence > s.totals.sequence {
		written := now.writtenSince(s.totals)
		if s.recent = s.recent - s.recent/blockIntervals + written; written >= fastBytes {
			expiry = min(expiry, fastExpiry)
		}
	}
	if s.totals = now; expiry != s.expiry {
		s.expiry = expiry
		s.SetCacheExpiry(expiry)
	}
	if size := blockSizeFor(uint64(now.bytes), s.recent, s.original); size != s.size {
		s.size = size
		s.SetBlockSize(size)
	}
}

// totals are a stream's last sequence and its stored messages and bytes.
type totals struct{ sequence, messages, bytes int64 }

func totalsOf(store server.StreamStore, scratch *server.StreamState) totals {
	store.FastState(scratch)
	return totals{int64(scratch.LastSeq), int64(scratch.Msgs), int64(scratch.Bytes)}
}

// writtenSince estimates the bytes that were written. It assumes that the messages removed meanwhile had the mean size.
func (t totals) writtenSince(before totals) uint64 {
	removed := (t.sequence - before.sequence) - (t.messages - before.messages)
	return uint64(max(t.bytes-before.bytes+removed*(t.bytes/max(t.messages, 1)), 0))
}
