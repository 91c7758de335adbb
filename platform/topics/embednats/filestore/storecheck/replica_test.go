package storecheck

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// A power cut can truncate any block that a replica has just written again, however old its messages are.
func TestOnlyABlockThatWasNotRewrittenCountsAsTruncated(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	const blocks, perBlock = 5, 4
	for range 40 {
		s, now := Stream(t.TempDir(), topicPrefix+"t"), time.Now()
		truncated, rewrittenFrom := 1+r.Uint64N(blocks-1), 1+r.Uint64N(blocks)
		if truncated+1 == rewrittenFrom || truncated+1 == blocks && rewrittenFrom > truncated {
			continue // the write that follows the block is recent, so either result is right
		}
		err := os.MkdirAll(s.path(blockDir), 0o700)
		for n := uint64(1); n <= blocks; n++ {
			var data []byte
			written, h := now.Add(time.Duration(n-blocks-1)*time.Hour), blockfile.BlockHash(s.Name(), n)
			for i := range uint64(perBlock) {
				record := binary.LittleEndian.AppendUint32(nil, blockfile.PrefixBytes+1+blockfile.ChecksumBytes)
				record = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(record, n*perBlock+i), uint64(written.UnixNano()))
				h.Reset()
				h.Write(record[4:])
				h.Write([]byte("s"))
				data = append(data, h.Sum(append(record, 1, 0, 's'))...)
			}
			if n == truncated {
				data = data[:len(data)/perBlock+r.IntN(len(data)/2)]
			}
			if n >= rewrittenFrom {
				written = now
			}
			err = errors.Join(err, os.WriteFile(s.blockPath(n), data, 0o600), os.Chtimes(s.blockPath(n), written, written))
		}
		if err != nil {
			t.Fatal(err)
		}
		err = (&Closed{Store: s, Unsynced: time.Minute, Replica: true}).CheckRecords()
		if _, damaged := errors.AsType[*Damage](err); damaged != (truncated < rewrittenFrom) {
			t.Fatalf("block %d is truncated, and those from %d on were rewritten: %v", truncated, rewrittenFrom, err)
		}
	}
}
