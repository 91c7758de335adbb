package file

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// sequenceID is the only split of a keyed source that is not watched.
const sequenceID = "files in name order"

// sequencePosition is a position in one file. All files with lower names have been read.
type sequencePosition struct {
	Name    string          `json:"name,omitempty"`
	At      json.RawMessage `json:"at,omitempty"`
	Before  int             `json:"before,omitempty"`  // the number of those files
	Version *version        `json:"version,omitempty"` // of those files
}

func parseSequencePosition(p connector.Position) (at sequencePosition, err error) {
	if p == nil {
		at.Version = new(version)
	} else if json.Unmarshal(p, &at) != nil {
		err = fmt.Errorf("%w: invalid position %.100q", connector.ErrPermanent, p)
	}
	at.Name = unescapeName(at.Name)
	return at, err
}

// total returns the version of all files up to and including the current one.
func (p sequencePosition) total() *version { return p.Version.plus(versionIn(p.At)) }

// sequence reads files one after another, so that the changes of a key keep their order.
type sequence struct {
	source *Source
	ctx    context.Context //nolint:containedctx // the task's, with which files are opened
	rest   []string        // the files after the current one
	at     sequencePosition
	until  sequencePosition // of a replay, which does not open later files
	file   connector.Reader // nil until the current file is opened
}

func (s *Source) openSequence(ctx context.Context, after connector.Position) (_ *sequence, err error) {
	r := &sequence{source: s, ctx: ctx}
	if r.at, err = parseSequencePosition(after); err != nil {
		return nil, err
	}
	if r.until, err = parseSequencePosition(s.replay.read[sequenceID]); err != nil {
		return nil, err
	}
	r.rest = slices.DeleteFunc(slices.Clone(s.sequence), func(name string) bool { return name <= r.at.Name })
	if r.at.Name == "" && len(r.rest) > 0 {
		r.at.Name, r.rest = r.rest[0], r.rest[1:]
	}
	return r, nil
}

// Next implements connector.Reader.
func (r *sequence) Next(ctx context.Context) (f connector.Fetch, err error) {
	for r.at.Name != "" {
		if r.file == nil {
			if r.file, err = r.source.openVersioned(r.ctx, r.at.Name, connector.Position(r.at.At)); err != nil {
				return f, err
			}
		}
		if f, err = r.file.Next(ctx); connector.AtEnd(err) && r.at.At == nil { // the position also covers a file without rows
			f.After, err = r.file.Position(), nil
		}
		if err == nil {
			r.at.At = json.RawMessage(f.After)
			f.After, f.Drained = r.Position(), false
			return f, nil
		}
		if !connector.AtEnd(err) {
			return f, err
		}
		if len(r.rest) == 0 || r.until.Name != "" && r.rest[0] > r.until.Name {
			return r.stop()
		}
		if err := r.Close(); err != nil {
			return f, err
		}
		r.at, r.rest = sequencePosition{Name: r.rest[0], Before: r.at.Before + 1, Version: r.at.total()}, r.rest[1:]
	}
	return f, io.EOF
}

// stop ends the reading after the last file, or holds a replay before the files that the other source has not read.
func (r *sequence) stop() (connector.Fetch, error) {
	switch s := r.source; {
	case s.replay.verify && s.differ(r.at.total(), r.until.total()):
		return connector.Fetch{}, s.filesChanged()
	case len(r.rest) == 0:
		return connector.Fetch{}, io.EOF
	case s.replay.ended[sequenceID]:
		return connector.Fetch{After: r.Position(), Hold: connector.AtHold}, nil
	}
	return connector.Fetch{After: r.Position(), Hold: connector.PastHold}, nil
}

// Position implements connector.Reader.
func (r *sequence) Position() connector.Position {
	at := r.at
	at.Name = escapeName(at.Name)
	p, _ := json.Marshal(at) // At is valid JSON
	return p
}

// Close closes the current file.
func (r *sequence) Close() (err error) {
	if r.file != nil {
		err, r.file = r.file.Close(), nil
	}
	return err
}
