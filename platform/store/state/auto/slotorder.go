package auto

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"os"
	"slices"

	"github.com/weirstream/weir/platform/base/scratch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// slotOrder lists the keys of an arena that has moved to disk, so that a walk that started in the order of its slots
// still visits each key once. The file consists of blocks of records:
//
//	| slot 4 | hash 8 | key length 4 | key |
type slotOrder struct {
	file   *os.File
	blocks []slotBlock
}

type slotBlock struct {
	lastSlot   uint64
	start, end int64
}

const (
	slotBlockKeys   = 256
	slotRecordBytes = 16
)

func newSlotOrder(a *arena.Backend, dir string) *slotOrder {
	file, err := scratch.CreateFile(dir, "slots-*")
	must(err)
	o, w := &slotOrder{file: file}, bufio.NewWriter(file)
	var record []byte
	var keys, offset int64
	for s := range a.Keys() {
		if keys%slotBlockKeys == 0 {
			o.blocks = append(o.blocks, slotBlock{start: offset})
		}
		key, hash := a.Key(s)
		record = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(record[:0], uint32(s)), hash)
		record = append(binary.LittleEndian.AppendUint32(record, uint32(len(key))), key...)
		_, _ = w.Write(record) // Flush reports the error
		keys, offset = keys+1, offset+int64(len(record))
		block := &o.blocks[len(o.blocks)-1]
		block.lastSlot, block.end = uint64(s), offset
	}
	if err := w.Flush(); err != nil {
		_ = o.close()
		must(fmt.Errorf("cannot list the state's keys while moving it to disk: %w", err))
	}
	return o
}

// walk visits the keys of one block, starting at the slot from.At.
func (o *slotOrder) walk(moved *disk.Backend, from state.Place, visit func(state.Slot) bool) state.Place {
	i, _ := slices.BinarySearchFunc(o.blocks, from.At, func(b slotBlock, at uint64) int { return int(b.lastSlot) - int(at) })
	if i == len(o.blocks) {
		return state.Place{At: from.At, End: true}
	}
	block := o.blocks[i]
	data := make([]byte, block.end-block.start)
	_, err := o.file.ReadAt(data, block.start)
	must(err)
	keys := state.Keys{Offsets: []int32{0}}
	var hashes, former []uint64
	for len(data) > 0 {
		slot, end := uint64(binary.LittleEndian.Uint32(data)), slotRecordBytes+binary.LittleEndian.Uint32(data[12:])
		if slot >= from.At {
			keys.Bytes = append(keys.Bytes, data[slotRecordBytes:end]...)
			keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
			hashes, former = append(hashes, binary.LittleEndian.Uint64(data[4:])), append(former, slot)
		}
		data = data[end:]
	}
	for n, s := range moved.Resolve(keys, hashes, nil) {
		if moved.IsLive(s) && !visit(s) {
			return state.Place{At: former[n] + 1}
		}
	}
	return state.Place{At: block.lastSlot + 1}
}

func (o *slotOrder) close() error {
	if o == nil || o.file == nil {
		return nil
	}
	file := o.file
	o.file = nil
	return file.Close()
}
