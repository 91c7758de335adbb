package workflow

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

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

func decodeCompact(stored []byte, v any) error {
	return codec.NewDecoderBytes(stored, compactFormat).Decode(v)
}

// The journal of an incremental protocol is stored in pages, so that a step rewrites only its own. The first page is part of
// the handler's record.
const (
	stepsPerPage   = 16
	digestsPerPage = 64
)

type journalPage struct {
	Steps []*replay.Step
	Sent  []uint64
}

func pageOf[T any](all []T, page, size int) []T {
	return all[min(page*size, len(all)):min((page+1)*size, len(all))]
}

func (h *handler) page(page int) *journalPage {
	return &journalPage{pageOf(h.Journal.Steps, page, stepsPerPage), pageOf(h.Journal.Sent, page, digestsPerPage)}
}

// touch marks a page as changed.
func (h *handler) touch(page int) {
	if h.protocol().incremental() && page > 0 {
		put(&h.dirtyPages, page, true)
		h.Pages = max(h.Pages, page)
	}
}

// decodeHandler returns a handler without its message. record reads its records in stateJournal.
func decodeHandler(status []byte, record func(name string) []byte) (*handler, error) {
	h := &handler{Journal: &replay.Journal{}, stored: true}
	if err := errors.Join(json.Unmarshal(status, &h.status), h.decode(record(handlerRecord))); err != nil {
		return nil, err
	}
	for number := 1; number <= h.Pages; number++ {
		var page journalPage
		if err := decodeCompact(record(pageRecord(number)), &page); err != nil {
			return nil, fmt.Errorf("page %d of the journal: %w", number, err)
		}
		h.Journal.Steps, h.Journal.Sent = append(h.Journal.Steps, page.Steps...), append(h.Journal.Sent, page.Sent...)
	}
	if slices.Contains(h.Journal.Steps, nil) {
		return nil, errors.New("the journal has an empty step")
	}
	h.index()
	return h, nil
}

func isJSONRecord(stored []byte) bool { return bytes.HasPrefix(stored, []byte("{")) }

// encode omits the module, which the status contains.
func (h *handler) encode() []byte {
	stored, j := *h, *h.Journal
	stored.Journal, j.Module = &j, ""
	if first := h.page(0); h.protocol().incremental() {
		j.Steps, j.Sent = first.Steps, first.Sent
	}
	return encodeCompact(&stored)
}

// decode requires that the status has been loaded.
func (h *handler) decode(stored []byte) error {
	if isJSONRecord(stored) {
		return json.Unmarshal(stored, h)
	}
	if err := decodeCompact(stored, h); err != nil {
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
