package rowbuffer

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Sinks reserve the length of what they buffer.
func TestCompressedChangesDoNotRetainTheirUncompressedSize(t *testing.T) {
	rows := batch.NewBuilder(schema.MustParse("s:utf8"))
	rows.Column(0).AppendString(strings.Repeat("x", 1<<20))
	rows.EndRow(0)
	b := rows.Finish("", 0)
	defer b.Release()
	if encoded, err := EncodeChanges(new(frame.StoredEncoder), b); err != nil || cap(encoded) > 2*len(encoded) {
		t.Errorf("%d bytes retain %d: %v", len(encoded), cap(encoded), err)
	}
}
