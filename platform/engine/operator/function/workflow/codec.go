package workflow

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
)

// A suspended handler and its messages are stored in MessagePack, with each struct as an array of its exported fields.
// The order of the fields is therefore part of the format: add fields only at the end. A record that starts with "{" is in
// the earlier JSON format.
var compactFormat = func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.StructToArray = true
	return h
}()

func encodeCompact(v any) (encoded []byte) {
	if err := codec.NewEncoderBytes(&encoded, compactFormat).Encode(v); err != nil {
		panic(fmt.Sprintf("workflow: cannot encode a %T: %v", v, err))
	}
	return encoded
}

func isJSONRecord(stored []byte) bool { return bytes.HasPrefix(stored, []byte("{")) }

// encode omits the module, which the status contains.
func (h *handler) encode() []byte {
	stored, j := *h, *h.Journal
	stored.Journal, j.Module = &j, ""
	return encodeCompact(&stored)
}

// decode requires that the status has been loaded.
func (h *handler) decode(stored []byte) error {
	if isJSONRecord(stored) {
		return json.Unmarshal(stored, h)
	}
	if err := codec.NewDecoderBytes(stored, compactFormat).Decode(h); err != nil {
		return err
	}
	if h.Journal == nil {
		return errors.New("the handler has no journal")
	}
	h.Journal.Module = h.status.Module
	return nil
}

func (m *message) encode() []byte { return append(encodeCompact(m), m.value...) }

// decode makes the value an alias of stored.
func (m *message) decode(stored []byte) (err error) {
	if isJSONRecord(stored) {
		m.value, err = replay.DecodeMessage(stored, m)
		return err
	}
	d := codec.NewDecoderBytes(stored, compactFormat)
	if err := d.Decode(m); err != nil {
		return err
	}
	m.value = stored[d.NumBytesRead():]
	return nil
}
