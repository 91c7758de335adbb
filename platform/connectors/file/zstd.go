package file

import (
	"bufio"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/platform/base/memory"
)

// maxWindow is the largest window of a zstd file. It is what zstd --ultra uses.
const maxWindow = 128 << 20

// zstdReader decompresses a file, and reserves memory for the part of the window that has been filled.
type zstdReader struct {
	decoder *zstd.Decoder
	account *memory.Account
	buffer  memory.Buffer
	window  int64 // of the first frame
	read    int64
}

func newZstdReader(in io.Reader, job *memory.Account) (*zstdReader, error) {
	buffered, window := bufio.NewReader(in), uint64(maxWindow)
	var header zstd.Header
	if start, _ := buffered.Peek(zstd.HeaderMaxSize); header.Decode(start) == nil && !header.SingleSegment { // the decoder reports errors
		window = min(window, header.WindowSize)
	}
	decoder, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, err
	}
	return &zstdReader{decoder: decoder, account: decoderAccount(job), window: int64(window)}, nil
}

// decoderAccount opens the account of one file.
func decoderAccount(job *memory.Account) *memory.Account {
	return job.Child(memory.Operator, "decoder", 0)
}

func (z *zstdReader) Read(p []byte) (int, error) {
	if err := z.buffer.Grow(z.account, min(z.read, z.window)); err != nil {
		return 0, err
	}
	n, err := z.decoder.Read(p)
	z.read += int64(n)
	return n, err
}

// Close releases the decoder and its reservation.
func (z *zstdReader) Close() {
	z.decoder.Close()
	z.account.Close()
}
