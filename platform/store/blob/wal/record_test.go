package wal

import (
	"bytes"
	"testing"
)

// stored puts "hi" as the object p/m, in the file f.
const stored = "WAL1\x22\xb7\xf2\xce\x01\x03\x00\x02\x00\x00\x00p/mhi"

func TestAStoredRecordIsValidOnlyInItsFile(t *testing.T) {
	if r, end := nextRecord([]byte(stored), "f"); end != len(stored) || r.kind != kindPut || r.name != "p/m" || string(r.data) != "hi" {
		t.Errorf("got %+v, which ends at %d", r, end)
	}
	if r, end := nextRecord([]byte(stored), "g"); end != 0 {
		t.Errorf("another file accepts %+v", r)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte(stored))
	f.Add([]byte(stored[:12] + stored))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, end := nextRecord(b, "f"); end > 0 && !bytes.HasSuffix(b[:end], r.encode(nil, "f")) {
			t.Errorf("%+v is not in the input", r)
		}
	})
}
