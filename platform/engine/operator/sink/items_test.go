package sink

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// A file that a sink writes in one piece can exceed the size limit of a snapshot item.
func TestOutputOfAnySizeIsRestoredFromACheckpoint(t *testing.T) {
	defer func(before int) { maxPiece = before }(maxPiece)
	maxPiece = 10
	id := connector.WriterID{Pipeline: "p", Sink: "s", Task: 1}
	text := []byte("0123456789abcdefghijklmnopqrstuvwxyz")
	txns := []connector.Transaction{
		{Writer: id, Checkpoint: 1, Meta: json.RawMessage(`{}`), Chunks: [][]byte{text[:10], text[:3]}},
		{Writer: id, Checkpoint: 2, Chunks: [][]byte{text[:11], text[:1], text, text[:20]}},
		{Writer: id, Checkpoint: 3, Chunks: [][]byte{text[:2]}},
	}
	for _, state := range [][]byte{nil, text[:4], text} {
		items, err := makeItems(id, encodeAll(txns), state)
		if err != nil {
			t.Fatal(err)
		}
		for _, it := range items {
			for _, part := range it.Data[1:] {
				if len(part) > maxPiece {
					t.Errorf("%s has a part of %d bytes", it.Kind, len(part))
				}
			}
		}
		got, states, err := readItems(items, 1, 2, nil)
		if err != nil || !reflect.DeepEqual(got, txns) {
			t.Errorf("%+v, %v", got, err)
		}
		if back := bytes.Join(states, nil); !bytes.Equal(back, state) || len(states) > 1 {
			t.Errorf("the state %q is %q", state, states)
		}
	}
	if items, err := makeItems(id, encodeAll(txns[1:2]), nil); err == nil {
		items[0].Data = items[0].Data[:4]
		if _, _, err := readItems(items, 1, 2, nil); err == nil {
			t.Error("a transaction that is cut is taken")
		}
	}
}
