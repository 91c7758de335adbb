package pebble

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/platform/store/state"
)

type slowlyClosingFile struct {
	vfs.File
	done <-chan struct{}
}

func (f slowlyClosingFile) Close() error {
	<-f.done
	return f.File.Close()
}

func TestMergesDoNotWaitForRetiredFilesToClose(t *testing.T) {
	s := testStore(t, 1<<20)
	s.ingest = 1
	b := open(t, s, state.Options{Descriptors: []state.Descriptor{{Name: "value", Form: state.Single}}})
	defer b.Close()
	write := func() {
		key, hash := keyNumber(7)
		slot := b.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{hash}, nil)[0]
		check(b.Put(slot, 0, key))
		b.Freeze().Release()
		for b.unmerged > 0 {
			b.settle(wait)
		}
	}
	write()
	done := make(chan struct{})
	for f := range b.newest.now.all {
		f.file = slowlyClosingFile{f.file, done}
	}
	write()
	check(b.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	write()
	if b.reclaimer.pending.Load() == 0 {
		t.Error("the compacted file was not retired")
	}
	close(done)
}
