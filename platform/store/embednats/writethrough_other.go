//go:build !linux

package embednats

import "errors"

func setWriteThrough(string) error { return errors.ErrUnsupported }
