package file

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// lanePosition is the position of a lane. A Fetch contains only the number of files that were read, and a checkpoint
// contains their digests.
type lanePosition struct {
	Read  int    `json:"read,omitempty"`
	Files []byte `json:"files,omitempty"`
	// Ledger is the log of the files' extents. A Fetch contains only the number of its entries, as Logged.
	Ledger []byte `json:"ledger,omitempty"`
	Logged int    `json:"logged,omitempty"`
	// Version is that of the files that were read completely. It is nil once a file has been continued.
	Version *version `json:"version,omitempty"`
	// Recent are the last files of a position without a ledger. parseLanePosition moves them there.
	Recent []recentFile `json:"recent,omitempty"`
	// Floor is set with InOrder. Files up to this name are not tracked. See escapeName.
	Floor *string `json:"floor,omitempty"`
	// Latest is set with Keyed. It is the highest name whose rows were read. See escapeName.
	Latest string `json:"latest,omitempty"`
	// Redistributed is set if the number of lanes has changed. Only the sum of Version over all lanes is then meaningful.
	Redistributed bool       `json:"redistributed,omitempty"`
	After         string     `json:"after,omitempty"` // with InOrder: all up to this one were read
	Open          []openFile `json:"open,omitempty"`  // partially read files
}

type openFile struct {
	Name    string          `json:"name"`
	At      json.RawMessage `json:"at,omitempty"` // empty at the start of the file
	Version *version        `json:"version,omitempty"`
	Extent  extent          `json:"extent,omitzero"` // when reading started
}

type recentFile struct {
	Name    string `json:"name"` // see escapeName
	Size    int64  `json:"size"`
	Ignored bool   `json:"ignored"` // a change of the file has been reported
}

func parseLanePosition(p connector.Position) (lanePosition, error) {
	var out lanePosition
	if err := json.Unmarshal(p, &out); err != nil {
		return out, fmt.Errorf("position %.100q: %w", p, err)
	}
	if len(out.Files)%nameBytes != 0 || out.Read < 0 || len(out.Ledger)%entryBytes != 0 || out.Logged < 0 {
		return out, fmt.Errorf("position %.100q is corrupt", p)
	}
	if out.Floor == nil && out.After != "" && len(out.Recent) == 0 { // the position tracks no files
		out.Floor = new(out.After)
	}
	for _, f := range out.Recent {
		if f.Ignored {
			f.Size = 0
		}
		out.Ledger, out.Latest = appendEntry(out.Ledger, digestOf(unescapeName(f.Name)), extent{Size: f.Size}), max(out.Latest, f.Name)
	}
	out.Recent = nil
	return out.withNames(unescapeName), nil
}

func (p lanePosition) encode() connector.Position {
	b, err := json.Marshal(p.withNames(escapeName))
	if err != nil {
		panic("cannot encode the position of the file source: " + err.Error())
	}
	return b
}

// Hooks implements connector.HookProvider.
func (l *lane) Hooks() connector.ReaderHooks {
	return connector.ReaderHooks{Keep: l.Keep}
}

// Position implements connector.Reader. It returns the compact form of the position.
func (l *lane) Position() connector.Position {
	p := lanePosition{Read: len(l.read) / nameBytes, After: l.after, Latest: escapeName(l.latest), Version: l.version, Redistributed: l.redistributed, Open: l.open}
	if _, p.Logged = l.ledger.size(); l.source.cfg.InOrder {
		p.Floor = new(escapeName(l.floor))
	}
	return p.encode()
}

// Keep implements connector.ReaderHooks.Keep.
func (l *lane) Keep(short connector.Position) (connector.Position, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kept[0] != nil && string(l.kept[0]) == string(short) {
		return l.kept[1], nil
	}
	p, err := parseLanePosition(short)
	if err != nil || p.Files != nil || p.Ledger != nil { // as it was restored
		return short, err
	}
	log, ok := l.ledger.logUpTo(p.Logged)
	if p.Read*nameBytes > len(l.read) || !ok {
		return nil, fmt.Errorf("position %.100q was written by a different kind of file reader", short)
	}
	p.Files, p.Read, p.Ledger, p.Logged = l.read[:p.Read*nameBytes], 0, log, 0
	l.kept = [2]connector.Position{short, p.encode()}
	return l.kept[1], nil
}
