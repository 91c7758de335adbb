package file

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// laneBound is the set of files that a held lane may read.
type laneBound struct {
	lanePosition
	order map[uint64]int // the digests of Files, with their ranks from 1
	sizes map[uint64]extent
}

func parseLaneBound(p connector.Position) (*laneBound, error) {
	at, err := parseLanePosition(p)
	b := &laneBound{at, map[uint64]int{}, latestEntries(at.Ledger)}
	for i := 0; i < len(at.Files); i += nameBytes {
		if digest := digestAt(at.Files, i); b.sizes[digest].Size != vacated { // the file is read under its new name
			b.order[digest] = 1 + i/nameBytes
		}
	}
	return b, err
}

// includeOpenFiles adds the files that the other reader has only started. Their rows have already advanced the watermark
// that a backfill adopts at its bound, so they would be late if they were read afterward.
func (b *laneBound) includeOpenFiles(inOrder bool) {
	for _, f := range b.Open {
		b.sizes[digestOf(f.Name)] = extent{Size: f.Extent.Size}
		if b.Version = b.Version.plus(f.Version); inOrder {
			b.After = max(b.After, f.Name)
		} else {
			b.order[digestOf(f.Name)] = 1 + len(b.Files)/nameBytes + len(b.order)
		}
	}
}

// contains reports whether a file is within the bound.
func (b *laneBound) contains(name string) bool { return b.order[digestOf(name)] > 0 || name <= b.After }

// sortAsRead sorts files into the order in which they were read, which determines the rows that are late.
func (b *laneBound) sortAsRead(names []string) {
	ranks := make(map[string]int, len(names))
	for _, name := range names {
		ranks[name] = b.order[digestOf(name)]
	}
	slices.SortStableFunc(names, func(x, y string) int { return ranks[x] - ranks[y] })
}

// replay is what another source has read, which a source of a backfill reads again.
type replay struct {
	active bool
	read   map[string]connector.Position // by split
	ended  map[string]bool
	verify bool // a changed file is an error
}

// Replay makes the readers stop at the positions of another source. It is called before splits are opened. A file is
// always read to its end. With verify, a reader returns a *connector.HistoryError if its files have changed.
func (s *Source) Replay(read map[string]connector.Position, ended map[string]bool, verify bool) {
	s.replay = replay{true, read, ended, verify}
}

// stop ends the reading of a held lane that has read all of its files. The other reader is at the same position unless
// it is in the middle of a file.
func (l *lane) stop() (connector.Fetch, error) {
	f := connector.Fetch{After: l.Position(), Hold: connector.AtHold}
	if len(l.bound.Open) > 0 {
		f.Hold = connector.PastHold
	}
	for digest, other := range l.bound.sizes {
		if read, _ := l.ledger.get(digest); other.Size > 0 && read.Size > other.Size { // the file has grown
			f.Hold = connector.PastHold
		}
	}
	missing := 0
	for digest := range l.bound.order {
		if _, read := l.names[digest]; !read {
			missing++
		}
	}
	if missing > 0 {
		f.Skipped = &connector.DataLost{Split: l.source.cfg.Path, Reason: fmt.Sprintf("files that the pipeline has read no longer exist (%d in total)", missing)}
	} else if !l.bound.Redistributed && l.source.differ(l.version, l.bound.Version) {
		changed := l.source.filesChanged()
		if l.source.replay.verify {
			return connector.Fetch{}, changed
		}
		f.Warning = changed.Reason
	}
	return f, nil
}
