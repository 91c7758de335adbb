package streamindex

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

func FuzzDecodeSummary(f *testing.F) {
	f.Add(append(appendNumbers(nil, 100, 5, 1, 6, 2, 7, 100, 0, 3), "a.b\x02"...))
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = decodeSummary(body) // must not panic
		s, err := decodeSummary(seal(body))
		if err != nil {
			return
		}
		if again, err := decodeSummary(s.encode()); err != nil || !reflect.DeepEqual(s, again) {
			t.Fatalf("%+v was decoded as %+v: %v", s, again, err)
		}
	})
}

func FuzzScanBlock(f *testing.F) {
	var block []byte
	for sequence := range uint64(3) {
		block = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(block, 35), sequence+1)
		block = append(block, "12345678\x03\x00a.bhichecksum"...)
	}
	f.Add(block)
	f.Fuzz(func(t *testing.T, block []byte) {
		_, _ = (&blockScan{file: bytes.NewReader(block), size: int64(len(block)), hash: blockfile.NewHash("")}).run() // must not panic
		s, err := (&blockScan{file: bytes.NewReader(block), size: int64(len(block))}).run()
		if err != nil {
			return
		}
		messages := uint64(0)
		for _, c := range s.subjects {
			messages += c.messages
		}
		if messages != s.last.sequence-s.first.sequence+1 || s.bytes > uint64(len(block)) {
			t.Fatalf("inconsistent summary of %d bytes: %+v", len(block), s)
		}
	})
}

func FuzzDecodeIndex(f *testing.F) {
	var x index
	if err := x.add(1, &summary{first: message{1, 1}, last: message{2, 2}, subjects: []subjectCount{{"a", 2}}}); err != nil {
		f.Fatal(err)
	}
	encoded := x.encode("S", [checksumBytes]byte{})
	f.Add(encoded[:len(encoded)-checksumBytes])
	f.Fuzz(func(t *testing.T, b []byte) {
		if x, _ := decodeIndex(b); len(x.Blocks) > len(b) {
			t.Fatalf("%d blocks in %d bytes", len(x.Blocks), len(b))
		}
	})
}
