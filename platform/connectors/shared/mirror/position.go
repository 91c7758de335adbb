package mirror

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/platform/record/connector"
)

// position is the position of a mirror's source.
type position struct {
	Log    json.RawMessage `json:"log,omitempty"` // nil if no table is being read
	Tables []byte          `json:"tables"`        // a tableSet as JSON, compressed with zstd
}

// maxTableSetBytes bounds a decompressed tableSet.
const maxTableSetBytes = 256 << 20

func decodePosition(stored connector.Position) (log connector.Position, tables *tableSet, err error) {
	var p position
	if tables = (&tableSet{}); stored == nil {
		return nil, tables, nil
	}
	if err := json.Unmarshal(stored, &p); err != nil {
		return nil, nil, err
	}
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxTableSetBytes))
	if err != nil {
		return nil, nil, err
	}
	defer d.Close()
	text, err := d.DecodeAll(p.Tables, nil)
	if err == nil {
		err = json.Unmarshal(text, tables)
	}
	if err == nil && slices.ContainsFunc(tables.Tables, func(e entry) bool { return e.Table == nil || len(e.Numbers) > len(e.Table.Columns) }) {
		err = errors.New("a table has no valid definition")
	}
	return connector.Position(p.Log), tables, err
}

var compressor = sync.OnceValues(func() (*zstd.Encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<17))
})

// positionEncoder encodes the tables again only if one of them has changed, which a change of rows does not cause.
type positionEncoder struct {
	mu        sync.Mutex
	tables    *tableSet
	positions []connector.Position
	encoded   []byte
}

func (e *positionEncoder) encode(log connector.Position, tables *tableSet, positions []connector.Position) connector.Position {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.tables != tables || !slices.EqualFunc(e.positions, positions, func(a, b connector.Position) bool { return bytes.Equal(a, b) }) {
		text := must(json.Marshal(tables.withPositions(positions)))
		e.tables, e.positions, e.encoded = tables, positions, must(compressor()).EncodeAll(text, nil)
	}
	return must(json.Marshal(position{Log: json.RawMessage(log), Tables: e.encoded}))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic("mirror: cannot encode a position: " + err.Error())
	}
	return value
}
