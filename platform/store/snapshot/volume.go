package snapshot

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/store/blob"
)

// An extent addresses a logical object, which is stored as a series of volumes of a fixed size. No stored object is
// therefore larger than a volume, however large a segment is. The name contains the volume size as a power of two:
//
//	NAME.v28      bytes 0 to 2^28-1
//	NAME.v28-1    bytes 2^28 to 2*2^28-1, and so on
//
// A name without such a suffix is a single object of any size.

// DefaultVolumeBits gives volumes of 256 MiB, which are 32 parts of a multipart upload.
const DefaultVolumeBits = 28

const (
	volumeMarker  = ".v"
	maxVolumeBits = 40
	// maxVolumes bounds the volumes of one extent, whose length comes from a manifest.
	maxVolumes = 1 << 20
)

func volumeSuffix(bits int) string {
	if bits == 0 {
		return ""
	}
	return volumeMarker + strconv.Itoa(bits)
}

// volumeBytes returns the size of the volumes of a logical object.
func volumeBytes(name string) int64 {
	at := strings.LastIndex(name, volumeMarker)
	if at < 0 {
		return math.MaxInt64
	}
	bits, err := strconv.Atoi(name[at+len(volumeMarker):])
	if err != nil || bits < 1 || bits > maxVolumeBits {
		return math.MaxInt64
	}
	return 1 << bits
}

// locate returns the stored object that contains an offset of a logical object, and the offset within it.
func locate(name string, offset int64) (object string, at int64) {
	size := volumeBytes(name)
	if offset < size {
		return name, offset
	}
	return name + "-" + strconv.FormatInt(offset/size, 10), offset % size
}

// volumeRange is a range of one stored object.
type volumeRange struct {
	object         string
	offset, length int64
}

// firstRange returns the beginning of a logical range, up to the end of its volume.
func firstRange(name string, offset, length int64) volumeRange {
	object, at := locate(name, offset)
	return volumeRange{object, at, min(length, volumeBytes(name)-at)}
}

// volumeRanges yields the stored ranges that make up a logical range.
func volumeRanges(name string, offset, length int64) iter.Seq[volumeRange] {
	return func(yield func(volumeRange) bool) {
		for done := int64(0); done < length; {
			v := firstRange(name, offset+done, length-done)
			if v.length <= 0 || !yield(v) {
				return
			}
			done += v.length
		}
	}
}

// appendObjects appends the names of the stored objects that contain the extent.
func (x Extent) appendObjects(names []string) []string {
	if x.Inline != nil {
		return names
	}
	name, at := x.place()
	for v := range volumeRanges(name, at, max(x.Length, 1)) {
		names = append(names, v.object)
	}
	return names
}

// putVolumes stores a logical object. After an error, the sweeper removes the volumes that were written.
func putVolumes(ctx context.Context, store blob.Store, name string, r io.Reader) error {
	in, size := bufio.NewReader(r), volumeBytes(name)
	for offset := int64(0); ; offset += size {
		object, _ := locate(name, offset)
		if _, err := store.Put(ctx, object, io.LimitReader(in, size)); err != nil {
			return err
		}
		if _, err := in.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("put object %s: %w", name, err)
		}
	}
}

// volumeReader reads a range of a logical object, and opens each volume when it reaches it.
type volumeReader struct {
	ctx            context.Context //nolint:containedctx // lives as long as one read of a range
	store          blob.Store
	name           string
	offset, length int64 // of the range after the open volume

	body io.ReadCloser
	left int64 // of body
}

func openVolumes(ctx context.Context, store blob.Store, name string, offset, length int64) io.ReadCloser {
	return &volumeReader{ctx: ctx, store: store, name: name, offset: offset, length: length}
}

func (r *volumeReader) Read(b []byte) (int, error) {
	if r.left == 0 {
		if r.length == 0 {
			return 0, io.EOF
		}
		_ = r.Close() // it was read completely
		v := firstRange(r.name, r.offset, r.length)
		body, err := r.store.Get(r.ctx, v.object, v.offset, v.length)
		if err != nil {
			return 0, err
		}
		r.body, r.left = body, v.length
		r.offset, r.length = r.offset+v.length, r.length-v.length
	}
	n, err := r.body.Read(b[:min(int64(len(b)), r.left)])
	if r.left -= int64(n); r.left == 0 && errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

func (r *volumeReader) Close() error {
	if r.body == nil {
		return nil
	}
	body := r.body
	r.body = nil
	return body.Close()
}

// randomVolumes is a blob.RandomReader for the volumes of an extent. Its offsets count from the start of the extent.
type randomVolumes struct {
	volumes      []blob.RandomReader
	offset, size int64 // the start of the extent in the first volume, and the size of a volume
}

func openRandomVolumes(store blob.Store, x Extent) *randomVolumes {
	name, at := x.place()
	r := &randomVolumes{offset: at % volumeBytes(name), size: volumeBytes(name)}
	for v := range volumeRanges(name, at, x.Length) {
		r.volumes = append(r.volumes, blob.OpenRandom(store, v.object))
	}
	return r
}

func (r *randomVolumes) Fill(ctx context.Context, b []byte, offset int64, wait bool) error {
	for offset += r.offset; len(b) > 0; {
		n := min(int64(len(b)), r.size-offset%r.size)
		if err := r.volumes[offset/r.size].Fill(ctx, b[:n], offset%r.size, wait); err != nil {
			return err
		}
		b, offset = b[n:], offset+n
	}
	return nil
}

func (r *randomVolumes) Locate(offset, length int64) (*blob.SharedFile, int64, error) {
	if offset += r.offset; length > r.size-offset%r.size {
		return nil, 0, blob.ErrNotCached
	}
	return blob.Locate(r.volumes[offset/r.size], offset%r.size, length)
}

func (r *randomVolumes) Close() (err error) {
	for _, v := range r.volumes {
		err = errors.Join(err, v.Close())
	}
	return err
}
