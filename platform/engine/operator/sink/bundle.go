package sink

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// bundle is an item of the kind snapshot.KindRetained, with consecutive transactions of one task. Its data is a sequence
// of frames, so two bundles are merged by concatenating them:
//
//	| header length 4, little-endian | frameHeader as JSON | the parts of the transaction |
type bundle struct {
	bundleKey
	key       string
	data      [][]byte  // nil once it is stored and cannot be merged
	since     uint64    // the first checkpoint that contains it
	pendingAt time.Time // the last barrier at which it was not published
}

// bundleKey is the key of the item, which describes it without a read.
type bundleKey struct {
	scope
	task        int
	first, last uint64 // transaction IDs
	unix        int64  // when the last one was prepared
	bytes       int
}

// scope determines which task writes a key. Tasks republish independently, so output from another scope could
// overwrite newer rows.
type scope struct {
	revision    uint64
	parallelism int
}

const bundleKeyFormat = "%d/%d/%d/%d-%d/%d/%d"

func (k bundleKey) String() string {
	return fmt.Sprintf(bundleKeyFormat, k.revision, k.parallelism, k.task, k.first, k.last, k.unix, k.bytes)
}

// bundleKeyOf returns false if the item is not a bundle.
func bundleKeyOf(item *snapshot.Item) (k bundleKey, ok bool) {
	if item.Kind != snapshot.KindRetained {
		return k, false
	}
	_, err := fmt.Sscanf(item.Key, bundleKeyFormat, &k.revision, &k.parallelism, &k.task, &k.first, &k.last, &k.unix, &k.bytes)
	return k, err == nil
}

type frameHeader struct {
	txnHeader
	Sizes []int        `json:"sizes"` // of the parts
	Marks []storedMark `json:"marks,omitempty"`
	// Previous are the marks that Marks replace. They reveal a loss that starts before the retained output.
	Previous []storedMark `json:"previous,omitempty"`
}

// frame returns a transaction's frame, which shares the memory of its parts.
func (t *encoded) frame(previous []connector.Mark) ([][]byte, error) {
	h := frameHeader{txnHeader: t.header, Marks: storeMarks(t.marks)}
	h.Previous = storeMarks(slices.DeleteFunc(slices.Clone(previous), func(p connector.Mark) bool {
		return !slices.ContainsFunc(t.marks, func(m connector.Mark) bool { return m.Part == p.Part })
	}))
	for _, part := range t.parts {
		h.Sizes = append(h.Sizes, len(part))
	}
	text, err := json.Marshal(h)
	return append([][]byte{append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...)}, t.parts...), err
}

func decodeFrames(b []byte) (all []connector.Transaction, err error) {
	for len(b) > 0 {
		if len(b) < 4 || int64(binary.LittleEndian.Uint32(b)) > int64(len(b)-4) {
			return nil, errPacked
		}
		var h frameHeader
		end := 4 + int(binary.LittleEndian.Uint32(b))
		if err := json.Unmarshal(b[4:end], &h); err != nil {
			return nil, err
		}
		b = b[end:]
		var parts [][]byte
		for _, size := range h.Sizes {
			if size < 0 || size > len(b) {
				return nil, errPacked
			}
			parts, b = append(parts, bytes.Clone(b[:size])), b[size:] // chunks must be aligned
		}
		chunks, rest, ok := h.joined(parts)
		if !ok || len(rest) > 0 {
			return nil, errPacked
		}
		all = append(all, connector.Transaction{
			Writer: h.Writer, Checkpoint: h.Checkpoint, Meta: h.Meta, Chunks: chunks, Marks: loadMarks(h.Writer, h.Marks), Previous: loadMarks(h.Writer, h.Previous),
		})
	}
	return all, nil
}

// readRetained returns the transactions of a writer in an inclusive range of IDs, as far as the items contain them.
func readRetained(ctx context.Context, store operator.OutputStore, items []snapshot.Item, w connector.WriterID, first, last uint64) (out []connector.Transaction, err error) {
	for _, item := range items {
		if k, ok := bundleKeyOf(&item); !ok || k.task != w.Task || k.last < first || k.first > last {
			continue
		}
		data, err := readPieces(ctx, store, item.Stored)
		if err != nil {
			return nil, fmt.Errorf("cannot read the retained output: %w", err)
		}
		all, err := decodeFrames(data)
		if err != nil {
			return nil, fmt.Errorf("cannot read the retained output: %w: %w", connector.ErrPermanent, err)
		}
		for _, t := range all {
			if t.Writer == w && first <= t.Checkpoint && t.Checkpoint <= last {
				out = append(out, t)
			}
		}
	}
	return out, nil
}
