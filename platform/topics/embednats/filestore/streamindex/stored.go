package streamindex

import (
	"bytes"
	"os"

	"github.com/nats-io/nats-server/v2/server/avl"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// Stored is the content of an existing index.
type Stored struct {
	First, Last uint64
	Blocks      []StoredBlock
	// LastChecksum is the end of the last block, and Checksum that of the index.
	LastChecksum, Checksum [checksumBytes]byte
}

// StoredBlock is an entry of an index. Last is less than First if the block has no messages.
type StoredBlock struct{ Number, First, Last uint64 }

// LoadIndex reads the index in the directory of a stream or a Raft group. It returns the zero value for an index that is missing
// or damaged, and false for an unknown format.
func LoadIndex(dir string) (x Stored, known bool) {
	b, _ := os.ReadFile(stream(dir).indexPath()) // handled like an empty file
	end := len(b) - checksumBytes
	if end < 2+checksumBytes {
		return x, true
	}
	h := blockfile.NewHash(stream(dir).name())
	if h.Write(b[:end]); !bytes.Equal(h.Sum(nil), b[end:]) {
		return x, true
	}
	if x, known = decodeIndex(b[:end]); known {
		x.Checksum = [checksumBytes]byte(b[end:])
	}
	return x, known
}

// decodeIndex requires an index without its checksum.
func decodeIndex(b []byte) (x Stored, ok bool) {
	if len(b) < 2+checksumBytes || b[0] != indexMagic || b[1] > indexVersion {
		return x, false
	}
	version, d := int(b[1]), decoder{rest: b[2:]}
	fields := func(count int) (numbers [9]uint64) {
		for i := range count {
			numbers[i] = d.number()
		}
		return numbers
	}
	head := fields(7)
	x = Stored{First: head[2], Last: head[4], LastChecksum: [checksumBytes]byte(b[len(b)-checksumBytes:])}
	for subjects := head[6]; subjects > 0 && !d.failed; subjects-- {
		if d.text(); fields(2)[0] > 1 || version >= 4 {
			d.number()
		}
	}
	for blocks := d.number(); blocks > 0 && !d.failed; blocks-- {
		block := fields(6 + min(max(version, 1), 3))
		x.Blocks = append(x.Blocks, StoredBlock{Number: block[0], First: block[2], Last: block[4]})
		if deleted := block[6]; deleted > 0 {
			_, n, err := avl.Decode(d.rest)
			if err != nil {
				return Stored{}, false
			}
			d.rest = d.rest[n:]
		}
	}
	if d.failed {
		return Stored{}, false
	}
	return x, true
}
