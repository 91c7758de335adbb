package streamindex

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	// summarizeInterval bounds the input that a restart has to read.
	summarizeInterval = 10 * time.Second
	// timeGranularity is the age from which any change of a file also changes its modification time.
	timeGranularity = 2 * time.Second
	// restFactor limits a backlog of blocks to a quarter of a CPU and of the disk's time.
	restFactor = 3
)

// Summarizer stores a summary of each full block of the large streams, and removes those of deleted blocks.
type Summarizer struct {
	storeDir string
	sync     func(context.Context) error
	complete map[stream]time.Time // the modification time of the block directory when no summary was missing
	now      func() time.Time
}

// NewSummarizer returns a Summarizer. sync must wait until all stored messages are durable.
func NewSummarizer(storeDir string, sync func(context.Context) error) *Summarizer {
	return &Summarizer{storeDir: storeDir, sync: sync, now: time.Now}
}

// Run summarizes new blocks until ctx ends.
func (z *Summarizer) Run(ctx context.Context, log *slog.Logger) {
	for backoff.Sleep(ctx, summarizeInterval) {
		if err := z.step(ctx); err != nil && ctx.Err() == nil {
			log.Debug("cannot summarize the blocks of a stream", "error", err)
		}
	}
}

func (z *Summarizer) step(ctx context.Context) (failure error) {
	complete := make(map[stream]time.Time, len(z.complete))
	for _, s := range listStreams(z.storeDir) {
		info, err := os.Stat(s.blockDir())
		if err != nil {
			continue // deleted
		}
		if modified := info.ModTime(); !modified.Equal(z.complete[s]) {
			// A block is full before the next one changes the directory, so an old directory has only old full blocks.
			before := z.now().Add(-timeGranularity)
			if err := z.summarize(ctx, s, before); err != nil || !modified.Before(before) {
				failure = errors.Join(failure, err)
				continue
			}
		}
		complete[s] = info.ModTime()
	}
	z.complete = complete
	return failure
}

// summarize covers the inner blocks that were last modified before a time.
func (z *Summarizer) summarize(ctx context.Context, s stream, before time.Time) error {
	var inner []uint64
	if blocks := s.blocks(); blocks != nil {
		inner = blocks[1 : len(blocks)-1]
	}
	stored := numberedFiles(s.summaryDir(), summarySuffix)
	for _, n := range without(stored, inner) {
		if err := os.Remove(s.summaryPath(n)); err != nil {
			return err
		}
	}
	missing := without(inner, stored)
	if len(missing) == 0 {
		return nil
	}
	// A summary vouches for its block, which a power failure must therefore not damage afterward.
	if err := z.sync(ctx); err != nil {
		return err
	}
	if err := os.Mkdir(s.summaryDir(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) { // not MkdirAll, which would revive a deleted stream
		return err
	}
	for _, n := range missing {
		start := time.Now()
		if err := s.storeSummary(n, before); err != nil {
			return err
		}
		if !backoff.Sleep(ctx, restFactor*time.Since(start)) {
			return ctx.Err()
		}
	}
	return nil
}

// storeSummary also stores the empty summary of an unsupported block, so that nothing reads that block again.
func (s stream) storeSummary(n uint64, before time.Time) error {
	sum, err := s.scanBlock(n, false)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil && !errors.Is(err, errUnsupported):
		return err
	case sum.version.modified >= before.UnixNano():
		return nil
	}
	return os.WriteFile(s.summaryPath(n), sum.encode(), 0o600)
}

// without returns the numbers that are not in the sorted slice others.
func without(numbers, others []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(numbers), func(n uint64) bool {
		_, found := slices.BinarySearch(others, n)
		return found
	})
}
