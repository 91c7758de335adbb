package connector

import (
	"cmp"
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Projection decodes some columns of a record. It returns nil if one of them is invalid. The caller owns the batch.
type Projection func(*Raw) *batch.Batch

// Projector decodes a rejected record again with fewer columns.
type Projector interface {
	// Project returns a projection for use by one goroutine, or nil if the format cannot omit the other columns.
	Project(columns *schema.Schema) Projection
}

// Offset addresses a record in its split.
type Offset struct {
	Sequence uint64 `json:"sequence"`
	Row      int32  `json:"row,omitempty"`
}

// Compare orders the offsets of one split.
func (o Offset) Compare(other Offset) int {
	return cmp.Or(cmp.Compare(o.Sequence, other.Sequence), cmp.Compare(o.Row, other.Row))
}

// Offset returns the offset of the record.
func (r *Raw) Offset() Offset { return Offset{r.Sequence, r.Row} }

// EnvelopeHeader is the record header that contains an Envelope as JSON.
const EnvelopeHeader = "Weir-Replay"

// Envelope addresses the copy of a record that a dead-letter replay appends to the record's partition. See ADR 150.
type Envelope struct {
	Pipeline string `json:"pipeline"` // namespace/name
	UID      string `json:"uid"`
	// Original is zero if the topic has been recreated.
	Original Offset `json:"original"`
	// Rejected bounds the time of the rejection, in microseconds. A source that opened later and then read the original
	// ignores the copy.
	Rejected int64 `json:"rejected"`
	// Checked is the sequence up to which no change of the record's key follows the original. It is 0 without a key.
	Checked uint64   `json:"checked,omitempty"`
	Skip    []string `json:"skip,omitempty"` // see batch.Restriction
}

// EnvelopeOf returns the envelope in the headers of a record, or nil.
func EnvelopeOf(headers map[string][]byte) *Envelope {
	if text, found := headers[EnvelopeHeader]; found {
		if e := new(Envelope); json.Unmarshal(text, e) == nil && e.Pipeline != "" {
			return e
		}
	}
	return nil
}

// Copy is a replayed record.
type Copy struct {
	*Envelope
	Record Raw
}
