package lazy

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/store/state"
)

// State is read in place until one of these limits is reached. See ADR 162.
const (
	// inPlaceHashes is the number of hashes per piece, on average. It also bounds Backend.partial.
	inPlaceHashes = 4
	// inPlaceWait is the task's waiting time per piece, which a slow object store reaches first.
	inPlaceWait = 2 * time.Millisecond
	// maxInPlaceWait bounds how much later a busy task reaches its full throughput.
	maxInPlaceWait = 30 * time.Second
)

// staysInPlace reports whether only the keys that are used should be loaded. Entries with a TTL must be loaded to expire.
func staysInPlace(inner state.Backend, states []state.Descriptor) bool {
	sized, ok := inner.(state.Oversizer)
	return ok && sized.Oversized() && !slices.ContainsFunc(states, func(d state.Descriptor) bool { return d.TTLOn != state.TTLNever })
}

// readInPlace loads the missing hashes, and starts to load everything else once that is cheaper.
func (b *Backend) readInPlace() {
	begin := time.Now()
	b.fetchMissing()
	b.waited += time.Since(begin)
	if pieces := len(b.loaded); b.singles > inPlaceHashes*pieces || b.waited > min(inPlaceWait*time.Duration(pieces), maxInPlaceWait) {
		b.hurry()
	}
}
