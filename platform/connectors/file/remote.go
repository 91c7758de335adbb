package file

import (
	"context"
	"io"
	"iter"
	"strings"

	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Remote is a bucket or an HDFS cluster. See bucket.Files for the methods.
type Remote interface {
	Root() string
	List(ctx context.Context, prefix, after string) iter.Seq2[bucket.File, error]
	Stat(ctx context.Context, key string) (bucket.File, error)
	Open(ctx context.Context, key string, offset int64) (io.ReadCloser, error)
	Create(ctx context.Context, key string, content []byte) error
}

func inHDFS(path string) bool { return strings.HasPrefix(path, "hdfs://") }
