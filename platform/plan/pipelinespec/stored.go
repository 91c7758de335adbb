package pipelinespec

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
)

// storedFormat increases when the meaning of a field changes. Package migrate rebuilds a plan of another format
// from its job graph.
const storedFormat = 2

// ErrStored reports a stored plan that this build cannot use.
var ErrStored = errors.New("the stored plan is corrupt or was written by a different version of Weir")

type stored struct {
	Format int       `json:"Format"`
	File   *Pipeline `json:"File"`
}

// Store encodes a file, including everything derived from its text, preceded by a digest.
func Store(f *Pipeline) ([]byte, error) {
	b, err := json.Marshal(stored{storedFormat, f})
	if err != nil {
		return nil, fmt.Errorf("cannot store the plan of %s: %w", f.Name.Value, err)
	}
	sum := sha256.Sum256(b)
	return append(sum[:], b...), nil
}

// Stored decodes the output of Store.
func Stored(b []byte) (*Pipeline, error) {
	if len(b) < sha256.Size || sha256.Sum256(b[sha256.Size:]) != [sha256.Size]byte(b[:sha256.Size]) {
		return nil, ErrStored
	}
	var s stored
	d := json.NewDecoder(bytes.NewReader(b[sha256.Size:]))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil || s.Format != storedFormat || s.File == nil {
		return nil, ErrStored
	}
	return s.File, nil
}
