package snapshot

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"sort"
)

// directory locates the pages of a block. It is stored like an uncompressed page:
//
//	| pages 2 | { last hash 8, end 4 } ... | filter |
//
// An end counts from the block's first page, and is shifted left by one bit. The lowest bit is set if the next page starts
// with the same hash. The filter contains every hash of the block.
type directory struct {
	pages  []byte
	filter filter // nil before version 4
}

const (
	pageRefBytes = 12
	pageEndAt    = 8
	// hashesPerWord gives the filter a false positive rate of about 1%.
	hashesPerWord = 5
	wordBytes     = 8
)

func (d *directory) count() int { return len(d.pages) / pageRefBytes }

func (d *directory) last(page int) uint64 {
	return binary.LittleEndian.Uint64(d.pages[page*pageRefBytes:])
}

// begin returns the offset of a page, or the end of the last page for count().
func (d *directory) begin(page int) int64 {
	if page == 0 {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(d.pages[(page-1)*pageRefBytes+pageEndAt:]) >> 1)
}

// continues reports whether a hash is the last one of a page and the first one of the next.
func (d *directory) continues(page int, hash uint64) bool {
	return d.pages[page*pageRefBytes+pageEndAt]&1 != 0 && d.last(page) == hash
}

// pageOf returns the first page whose last hash is not below a hash, or else the last page.
func (d *directory) pageOf(hash uint64) int {
	return sort.Search(d.count()-1, func(i int) bool { return d.last(i) >= hash })
}

var errDirectory = errors.New("the block's directory is invalid")

// openDirectory decodes the directory of a block, and refers to the stored bytes. Before version 4, it describes one page.
func (x *segmentIndex) openDirectory(block int, stored []byte) (directory, error) {
	ref := &x.blocks[block]
	if !x.paged {
		var w directoryWriter
		w.addPage(ref.last, ref.length)
		return directory{pages: w.pages.b}, nil
	}
	var unused []byte
	raw, err := openPage(stored, &unused)
	if err != nil {
		return directory{}, err
	}
	return parseDirectory(raw, int64(ref.length)-int64(ref.directoryBytes))
}

func parseDirectory(raw []byte, pagesBytes int64) (directory, error) {
	in := decoder{b: raw}
	d := directory{pages: in.take(int(in.u16()) * pageRefBytes)}
	if d.filter = in.b; d.count() == 0 || len(d.filter) == 0 || len(d.filter)%wordBytes != 0 || d.begin(d.count()) != pagesBytes {
		return directory{}, errDirectory
	}
	for i := range d.count() {
		if d.begin(i+1) < d.begin(i) {
			return directory{}, errDirectory
		}
	}
	return d, nil
}

// directoryWriter builds the directory of the open block.
type directoryWriter struct {
	pages, out encoder
	hashes     []uint64
}

func (w *directoryWriter) addEntry(hash uint64, startsPage bool) {
	if n := len(w.hashes); n == 0 || w.hashes[n-1] != hash {
		w.hashes = append(w.hashes, hash)
	} else if startsPage {
		w.pages.b[len(w.pages.b)-pageRefBytes+pageEndAt] |= 1
	}
}

func (w *directoryWriter) addPage(last uint64, end int) {
	w.pages.u64(last)
	w.pages.u32(uint32(end) << 1)
}

// finish returns the stored directory, which is valid until the next call.
func (w *directoryWriter) finish() []byte {
	w.out.b = append(w.out.b[:0], make([]byte, blockHead)...)
	w.out.u16(uint16(len(w.pages.b) / pageRefBytes))
	w.out.b = append(w.out.b, w.pages.b...)
	filterAt := len(w.out.b)
	w.out.b = append(w.out.b, make([]byte, (len(w.hashes)/hashesPerWord+1)*wordBytes)...)
	for _, hash := range w.hashes {
		filter(w.out.b[filterAt:]).add(hash)
	}
	sealPage(w.out.b, len(w.out.b)-blockHead, codecNone)
	w.pages.b, w.hashes = w.pages.b[:0], w.hashes[:0]
	return w.out.b
}

// filter is a blocked Bloom filter: a hash sets five bits in one little-endian 64-bit word.
type filter []byte

// probe is part of the stored format. The hashes of a filter share their high bits, so they are mixed first.
func (f filter) probe(hash uint64) (word []byte, mask uint64) {
	h := hash * 0xd6e8feb86659fd93
	return f[f.wordAt(hash):], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63) | 1<<(h>>34&63)
}

func (f filter) wordAt(hash uint64) uint64 {
	i, _ := bits.Mul64(hash*0x9e3779b97f4a7c15, uint64(len(f)/wordBytes))
	return i * wordBytes
}

func (f filter) add(hash uint64) {
	word, mask := f.probe(hash)
	binary.LittleEndian.PutUint64(word, binary.LittleEndian.Uint64(word)|mask)
}

func (f filter) mayContain(hash uint64) bool {
	word, mask := f.probe(hash)
	return binary.LittleEndian.Uint64(word)&mask == mask
}
