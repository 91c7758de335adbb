//go:build !linux

package writethrough

import (
	"context"
	"errors"
)

// Run reports that this platform has no synchronous files.
func Run(_ context.Context, _ string, warn func(error)) {
	warn(errors.ErrUnsupported)
}
