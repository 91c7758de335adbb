package disk

import (
	"math"

	"github.com/weirstream/weir/platform/base/aio"
	"github.com/weirstream/weir/platform/store/blob"
)

const (
	// The page cache is bypassed while it serves less than minHitRate of the reads, which then costs the disk at most a
	// third more requests.
	minHitRate = 0.25
	// A trial reads one in trialShare of the stored pages. If the page cache keeps them, the next trial's hit rate is
	// higher by more than twice steadyHitRate.
	trialShare    = 8
	steadyHitRate = 0.03
	minTrialReads = 4096
	// One in probeEvery batches of lookups still uses the page cache while it is bypassed.
	probeEvery = 128
	// Segments below one in smallShare of the stored bytes always use the page cache, and do not count toward its hit rate.
	smallShare = 256
)

// pageCachePolicy decides whether lookups bypass the page cache. They do if its hit rate is low and no longer rises, as
// in a container whose state is much larger than its memory. A cache that is only cold therefore fills as usual.
type pageCachePolicy struct {
	bypass, unsupported bool
	batches             int

	hits, misses int64 // of the current trial
	lastHitRate  float64
	trials       int
}

// nextIsDirect reports whether the next batch of lookups bypasses the page cache.
func (p *pageCachePolicy) nextIsDirect() bool {
	p.batches++
	return p.bypass && !p.unsupported && p.batches%probeEvery != 0
}

// observe takes the counts of a batch of reads from files with a total size.
func (p *pageCachePolicy) observe(reads *blob.Batch, storedBytes int64) {
	p.hits, p.misses, p.unsupported = p.hits+reads.Hits, p.misses+reads.Misses, p.unsupported || reads.Unsupported
	reads.Hits, reads.Misses = 0, 0
	total := p.hits + p.misses
	if total < minTrialReads || !p.bypass && total < storedBytes/aio.Alignment/trialShare {
		return
	}
	rate := float64(p.hits) / float64(total)
	p.bypass = rate < minHitRate && (p.bypass || p.trials > 0 && math.Abs(rate-p.lastHitRate) < steadyHitRate)
	p.hits, p.misses, p.lastHitRate, p.trials = 0, 0, rate, p.trials+1
}
