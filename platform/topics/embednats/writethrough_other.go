//go:build !linux

package embednats

import (
	"context"
	"errors"
)

func keepNewBlocksWriteThrough(_ context.Context, _ string, warn func(error)) {
	warn(errors.ErrUnsupported)
}
