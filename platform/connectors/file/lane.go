package file

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// A lane stores an 8-byte digest of the name of each file that it has read. With a million files, the probability of a
// collision is 1 in 37 million.
const nameBytes = 8

// maxRead bounds the number of stored digests.
const maxRead = 10_000_000

const (
	firstPause   = time.Second
	longestPause = 15 * time.Second
	// patience is how long files may be unreachable. The job then restarts and keeps retrying.
	patience = 5 * time.Minute
)

func digestOf(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return digestAt(sum[:], 0)
}

func digestAt(b []byte, i int) uint64 { return binary.LittleEndian.Uint64(b[i:]) }

// lane reads its share of a directory's files, one after the other.
type lane struct {
	skippedLink string // the last symbolic link that caused a warning

	source     *Source
	ctx        context.Context //nolint:containedctx // the task's, which files are opened with
	number, of int
	bound      *laneBound // nil if it is not held

	found    []string // new files that have not been started
	behind   string   // in a bucket, the name after which listing continues
	young    bool     // some files are still being written
	rested   bool     // the lane has reported that it is drained
	finished bool     // a file was completed since then
	withheld bool     // complete files wait for an incomplete one
	warning  string   // for the next rows
	// justStarted is set if the current file has been inspected but not opened.
	justStarted bool
	doubt       string // why the current file may have been read before, until it returns a row

	open   []openFile // partially read files; the first is the current one
	inner  connector.Reader
	after  string                // with InOrder
	latest string                // see lanePosition
	listed map[string]listedFile // of found

	version       *version // see lanePosition
	redistributed bool

	overtaking overtaking
	ledger     *ledger
	floor      string    // see lanePosition
	nextSweep  time.Time // when a listing checks the files that were read
	lastListed time.Time
	displaced  map[uint64][]original // see displacedFiles
	deletions  deletions

	retry *backoff.Backoff // nil while files are accessible

	names map[uint64]struct{} // digests of the files that were read

	mu   sync.Mutex // guards the fields below, because checkpoints are written concurrently with the reader
	read []byte     // the digests, in the order in which the files were read
	kept [2]connector.Position
}

func (s *Source) openLane(ctx context.Context, id string, after connector.Position) (*lane, error) {
	l := &lane{source: s, ctx: ctx, names: map[uint64]struct{}{}, ledger: newLedger()}
	var ok bool
	if l.number, l.of, ok = parseLane(id); !ok {
		return nil, fmt.Errorf("file source %s: invalid split %q for a watched directory", s.cfg.Path, id)
	}
	s.ledgers.Store(l.number, l.ledger)
	if until := s.replay.read[id]; until != nil {
		var err error
		if l.bound, err = parseLaneBound(until); err != nil {
			return nil, err
		}
		l.bound.includeOpenFiles(s.cfg.InOrder)
	}
	if after == nil {
		l.version = new(version)
		return l, nil
	}
	p, err := parseLanePosition(after)
	if err != nil {
		return nil, err
	}
	l.open, l.after, l.behind, l.read = p.Open, p.After, p.After, p.Files
	l.version, l.redistributed, l.latest = p.Version, p.Redistributed, unescapeName(p.Latest)
	if p.Floor != nil {
		l.floor = unescapeName(*p.Floor)
	}
	for digest, e := range entries(p.Ledger) {
		l.ledger.set(digest, e)
	}
	l.ledger.setOpen(l.open)
	for i := 0; i < len(l.read); i += nameBytes {
		l.names[digestAt(l.read, i)] = struct{}{}
	}
	return l, nil
}

// isNew reports whether a name belongs to this lane and has not been read.
func (l *lane) isNew(name string) bool {
	if l.bound != nil && !l.bound.contains(name) {
		return false
	}
	if l.source.cfg.InOrder {
		return name > l.after
	}
	d := digestOf(name)
	_, known := l.names[d]
	return l.owns(d) && !known && (len(l.open) == 0 || l.open[0].Name != name)
}

func (l *lane) owns(digest uint64) bool { return digest%uint64(l.of) == uint64(l.number) }

// Next returns the next rows of the files, or waits for new files.
func (l *lane) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		if len(l.open) > 0 {
			if f, ok, err := l.step(ctx); ok || err != nil {
				return f, err
			}
			continue
		}
		if len(l.found) == 0 {
			if err := l.look(ctx); errors.As(err, new(*connector.DataLost)) {
				return connector.Fetch{}, err
			} else if err != nil {
				if err = l.away(ctx, "list new files", err); err != nil {
					return connector.Fetch{}, err
				}
				continue
			}
		}
		if len(l.found) > 0 {
			if f, ok, err := l.begin(ctx); ok || err != nil {
				return f, err
			}
			continue
		}
		if l.bound != nil && !l.young {
			return l.stop()
		}
		if l.source.cfg.Once && !l.young {
			return connector.Fetch{}, io.EOF
		}
		if !l.rested {
			advanced := l.finished // the last rows of a file may have been checkpointed before its end was seen
			l.rested, l.finished = true, false
			f := connector.Fetch{After: l.Position(), Drained: true, Uncommitted: l.withheld, Advanced: advanced, Warning: l.warning}
			l.warning = ""
			return f, nil
		}
		wait := l.source.cfg.Watch
		if l.young {
			wait = min(wait, l.source.cfg.Settle)
		}
		if err := sleep(ctx, wait); err != nil {
			return connector.Fetch{}, err
		}
	}
}

// look finds new files.
func (l *lane) look(ctx context.Context) error {
	found, err := l.list(ctx, maxFound)
	if err != nil {
		return err
	}
	l.forgetFiles(&found)
	l.overtaking.restrict(&found.candidates, time.Now())
	l.rested = l.rested && l.withheld == found.withheld
	l.found, l.listed, l.young, l.withheld = found.names, found.files, found.young, found.withheld
	l.lastListed, l.displaced = time.Now(), nil
	if found.link != "" && found.link != l.skippedLink && !found.replay { // in a replay, a warning means that rows were lost
		reason := found.link + " is a symbolic link to another directory, whose files the source does not read; read that directory with another table"
		if !l.source.cfg.SkipLoss {
			return &connector.DataLost{Split: l.source.cfg.Path, Reason: reason + ", and remove the link or exclude it with a pattern"}
		}
		l.skippedLink, l.warning = found.link, cmp.Or(l.warning, reason)
	}
	l.back(ctx)
	switch {
	case l.source.cfg.InOrder:
		l.behind = l.after
	case len(l.found) == maxFound:
		l.behind = l.found[maxFound-1] // there may be more
	default:
		l.behind = ""
	}
	if l.bound != nil {
		l.bound.sortAsRead(l.found)
	}
	return nil
}

// step continues reading the current file. ok reports whether there is a fetch to return.
func (l *lane) step(ctx context.Context) (_ connector.Fetch, ok bool, err error) {
	at := &l.open[0]
	if l.inner == nil {
		var replaced bool
		if replaced, err = l.reopen(); replaced {
			return l.loseOpenFile()
		}
	}
	var f connector.Fetch
	if err == nil {
		f, err = l.inner.Next(ctx)
	}
	switch {
	case err == nil && l.doubt != "" && f.Batch != nil && !l.source.cfg.SkipLoss:
		f.Batch.Release()
		return connector.Fetch{}, false, &connector.DataLost{Split: l.source.cfg.Path, Reason: l.doubt +
			"; delete the file or exclude it with a pattern, or set on_data_lost to skip to read it anyway"}
	case err == nil:
		if f.Batch != nil {
			l.warning, l.doubt = cmp.Or(l.warning, l.doubt), ""
		}
		at.At = json.RawMessage(f.After)
		l.back(ctx)
		f.After, f.Drained = l.Position(), false
		f.Warning, l.warning = cmp.Or(l.warning, f.Warning), ""
		return f, true, nil
	case errors.Is(err, io.EOF):
		if at.At == nil { // files without rows cannot be read twice
			at.Extent.Head = 0
		}
		return f, false, l.done()
	case ctx.Err() != nil:
		return f, false, ctx.Err()
	}
	name, begun := at.Name, at.At != nil
	if gone(err) && !begun {
		l.source.cfg.Log.Info("a file was deleted before it was read", "file", name)
		return f, false, l.leave() // a later file with this name is treated as new
	}
	if lost := (*connector.DataLost)(nil); errors.Is(err, connector.ErrPermanent) && !bucket.Refused(err) || errors.As(err, &lost) {
		// Only the rest of this file is skipped.
		f = connector.Fetch{Rejected: []connector.Rejected{{Record: connector.Raw{TimeMicros: batch.NoTime, Topic: name}, Reason: connector.Plain(err) + "; a corrected file is read only if it has a new name", Position: name, Opaque: true}}}
		err = l.done()
		f.After = l.Position()
		return f, err == nil, err
	}
	if l.inner != nil {
		err = errors.Join(err, l.inner.Close())
		l.inner = nil
	}
	return f, false, l.away(ctx, "read "+name, err)
}

func gone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, blob.ErrNotFound) }

// back records that the files are reachable again.
func (l *lane) back(ctx context.Context) {
	if l.retry != nil {
		connector.ReportRetry(ctx, "")
	}
	l.retry = nil
}

// away backs off while files are unreachable, and returns an error once the timeout has expired.
func (l *lane) away(ctx context.Context, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if l.retry == nil {
		l.retry = new(backoff.Policy{Initial: firstPause, Max: longestPause, Timeout: patience}.Start())
	}
	if l.retry.Expired() {
		return fmt.Errorf("%s: %w", what, err)
	}
	connector.ReportRetry(ctx, what+": "+err.Error())
	pause := l.retry.Next()
	l.source.cfg.Log.Warn("cannot access the files; retrying", "to", what, "in", pause, "error", err)
	return sleep(ctx, pause)
}

func sleep(ctx context.Context, d time.Duration) error {
	if !backoff.Sleep(ctx, d) {
		return ctx.Err()
	}
	return nil
}

// done records the current file as read, and releases it.
func (l *lane) done() error {
	f := l.open[0]
	if r, _ := l.inner.(*reader); r != nil && l.source.cfg.Bucket == nil && !r.packed && !r.text.Listed() {
		offset, _ := r.text.Position()
		f.Extent.Appendable = offset > 0 && offset == f.Extent.Size // unless the file has another encoding, or was not read to its end
	}
	l.ledger.set(digestOf(f.Name), f.Extent)
	l.finished, l.version = true, l.version.plus(f.Version)
	if l.addName(f.Name); l.source.cfg.Keyed {
		l.latest = max(l.latest, f.Name)
	}
	if files, _ := l.ledger.size(); max(files, len(l.names)) > maxRead {
		return fmt.Errorf("%w: the source cannot track more than %d files in %s; watch another directory, or set "+
			"ordered_names and delete old files", connector.ErrPermanent, maxRead, l.source.cfg.Path)
	}
	return l.leave()
}

// addName records that a name is no longer new.
func (l *lane) addName(name string) {
	d := digestOf(name)
	if _, known := l.names[d]; l.source.cfg.InOrder {
		l.after = max(l.after, name)
	} else if !known {
		l.mu.Lock()
		l.names[d] = struct{}{}
		l.read = binary.LittleEndian.AppendUint64(l.read, d)
		l.mu.Unlock()
	}
}

func (l *lane) leave() error {
	l.open, l.doubt = l.open[1:], ""
	l.ledger.setOpen(l.open)
	if l.inner == nil {
		return nil
	}
	err := l.inner.Close()
	l.inner = nil
	return err
}

// Close closes the current file.
func (l *lane) Close() error {
	if l.inner == nil {
		return nil
	}
	return l.inner.Close()
}
