package hdfs

import (
	"bytes"
	"errors"
	"io"
	"time"

	hadoop "github.com/colinmarc/hdfs/v2"

	"github.com/weirstream/weir/platform/base/backoff"
)

// maxRepeatedBytes bounds the content that a write keeps in memory, so that it can start again without a failed DataNode.
const maxRepeatedBytes = 1 << 20

// write creates a file, and waits until the DataNodes have stored it.
func (s *session) write(path string, content io.Reader) (int64, error) {
	s.writing = true
	consumed := new(prefixBuffer)
	size, err := s.writeOnce(path, io.TeeReader(content, consumed))
	if !hadoop.IsErrWritePipelineFailed(err) || s.ctx.Err() != nil {
		return size, err
	}
	if s.nodes.noteFailure(); consumed.overflowed || s.Remove(path) != nil {
		return 0, err
	}
	return s.writeOnce(path, io.MultiReader(bytes.NewReader(consumed.bytes), content))
}

// prefixBuffer keeps what is written to it, up to maxRepeatedBytes.
type prefixBuffer struct {
	bytes      []byte
	overflowed bool
}

func (b *prefixBuffer) Write(p []byte) (int, error) {
	if b.overflowed = b.overflowed || len(b.bytes)+len(p) > maxRepeatedBytes; !b.overflowed {
		b.bytes = append(b.bytes, p...)
	}
	return len(p), nil
}

func (s *session) writeOnce(path string, content io.Reader) (int64, error) {
	f, err := s.Create(path)
	if err != nil {
		return 0, err
	}
	size, err := io.Copy(deadlineWriter{f}, content)
	if err == nil {
		err = errors.Join(f.SetDeadline(time.Now().Add(ioTimeout)), f.Hsync())
	}
	if err != nil {
		_ = f.Abandon() // it fails if no block is open
		return 0, err
	}
	retry := backoff.Policy{Initial: 5 * time.Millisecond, Max: time.Second, Timeout: ioTimeout}.Start()
	for {
		if err := f.Close(); !errors.Is(err, hadoop.ErrReplicating) || !retry.Wait(s.ctx) {
			return size, err
		}
	}
}

type deadlineWriter struct{ file *hadoop.FileWriter }

func (w deadlineWriter) Write(p []byte) (int, error) {
	if err := w.file.SetDeadline(time.Now().Add(ioTimeout)); err != nil {
		return 0, err
	}
	return w.file.Write(p)
}
