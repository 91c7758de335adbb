package file

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// The maximum lengths of file names and paths.
const (
	maxNameBytes = 255
	maxPathBytes = 4095
)

// checkLength sets invalid if files cannot be created in a partition's directory because its name is too long. The store
// would reject the name only after its checkpoint has been committed.
func (p *partitioned) checkLength(dir []byte) (invalid, err error) {
	name, limit := p.sink.finalName(p.id, math.MaxInt64), bucket.MaxKeyBytes
	if p.sink.cfg.Bucket == nil {
		name, limit = tempPrefix(name)+strings.Repeat("x", connector.TempSuffixLength), maxPathBytes
	}
	for element := range bytes.SplitSeq(dir, []byte{'/'}) {
		if len(element) <= maxNameBytes {
			continue
		}
		if accepted, err := p.acceptsLongNames(); err != nil {
			return nil, fmt.Errorf("cannot test whether the store accepts long directory names: %w", err)
		} else if !accepted {
			return fmt.Errorf("partition directory name %.40q... is %d bytes long, but the limit is %d", element, len(element), maxNameBytes), nil
		}
	}
	if size := len(p.sink.cfg.Path) + len(dir) + len(name); size > limit {
		return fmt.Errorf("the file paths in partition %.40q... would be %d bytes long, but the limit is %d", dir, size, limit), nil
	}
	return nil, nil
}

// acceptsLongNames probes a bucket once. File systems always limit names.
func (p *partitioned) acceptsLongNames() (bool, error) {
	if files, ok := p.sink.cfg.Bucket.(*bucket.Files); ok && p.longNames == nil {
		accepted, err := files.AcceptsLongNames(context.Background(), p.sink.cfg.Path)
		if err != nil {
			return false, err
		}
		p.longNames = &accepted
	}
	return p.longNames != nil && *p.longNames, nil
}
