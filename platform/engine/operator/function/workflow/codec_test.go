package workflow

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

func sampleHandler() *handler {
	return &handler{
		Journal: &replay.Journal{
			Clock: 1, Seed: 2, Attempt: 3, Module: "m", ID: []byte{4}, Sent: []uint64{5},
			Steps: []*replay.Step{{Digest: []byte{6}, Summary: "s", Kind: replay.StepSignal, Signal: "t", Due: 7, Pending: true, Resumed: 8}},
			Reads: map[string][]byte{"r": {}},
			Scans: map[string]*replay.PinnedScan{"l": {Entries: []replay.PinnedEntry{{Key: []byte{9}, Value: []byte{10}}}, Complete: true}},
		},
		Code: replay.CodeVersion{Function: "f", Config: "c", Shapes: map[string]string{"a": "b"}}, Canceled: true,
		status: functions.WorkflowStatus{Module: "m"},
	}
}

func TestStoredHandlersStayReadable(t *testing.T) {
	const golden = "9d9e010203a0c4010491dc0014c40106a173c0a67369676e616ca17407c308a0c2c2000000c2c20000a0c281a172c40081a16c929192c40109c4010ac3910500000000c093a166a16381a161a162c3c2c2000000c2c20000c2"
	const released = "9499010203a0c401049198c40106a173c0a67369676e616ca17407c30881a172c40081a16c929192c40109c4010ac3910593a166a16381a161a162c3c2"
	want := sampleHandler()
	if got := hex.EncodeToString(want.encode()); got != golden {
		t.Errorf("the format has changed: %s", got)
	}
	stored, _ := hex.DecodeString(released)
	if got := (&handler{status: want.status}); got.decode(stored) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("a handler of release 9edf33cb is read as %s", replay.EncodeJSON(got))
	}
	var older struct { // a downgrade relies on the decoder's skipping of added fields
		Journal struct {
			Clock, Seed, Attempt int
			Module, ID           string
			Steps                []struct{ Digest, Summary string }
		}
		Code replay.CodeVersion
	}
	if err := codec.NewDecoderBytes(want.encode(), compactFormat).Decode(&older); err != nil || !older.Code.Equal(&want.Code) {
		t.Errorf("with fewer fields, the handler is read as %+v, %v", older, err)
	}
	want.Journal.Reads["absent"] = nil
	for _, stored := range [][]byte{want.encode(), replay.EncodeJSON(want)} {
		got := &handler{Journal: &replay.Journal{}, status: want.status}
		if err := got.decode(stored); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %s, %v", stored, replay.EncodeJSON(got), err)
		}
	}
}

func FuzzStoredMessage(f *testing.F) {
	m := &message{Caller: functions.Address{Type: "a/b", ID: "c"}, Typename: "t", Time: -1, value: []byte("v")}
	f.Add(m.encode())
	f.Add(replay.EncodeMessage(m, m.value))
	f.Fuzz(func(t *testing.T, stored []byte) {
		var first, second message
		if first.decode(stored) != nil {
			return
		}
		if err := second.decode(first.encode()); err != nil || !reflect.DeepEqual(first, second) {
			t.Fatalf("%+v became %+v: %v", first, second, err)
		}
	})
}
