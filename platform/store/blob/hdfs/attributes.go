package hdfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	hadoop "github.com/colinmarc/hdfs/v2"
)

// The errors of these methods wrap errors.ErrUnsupported if the NameNode rejects a request, for example because of a
// missing permission or its limit on the number of attributes.

// transientExceptions are the Java classes with which a NameNode reports that it is temporarily unavailable.
var transientExceptions = []string{".SafeModeException", ".StandbyException", ".RetriableException"}

// ListAttributes returns the names of the extended attributes of a file or directory.
func (f *Files) ListAttributes(ctx context.Context, key string) (names []string, err error) {
	err = f.withAttributes(ctx, func(s *session) error {
		attributes, err := s.ListXAttrs(path.Clean("/" + key))
		names = slices.Collect(maps.Keys(attributes))
		return err
	})
	return names, err
}

// SetAttribute creates an extended attribute without a value.
func (f *Files) SetAttribute(ctx context.Context, key, name string) error {
	return f.withAttributes(ctx, func(s *session) error { return s.SetXAttr(path.Clean("/"+key), name, "") })
}

// RemoveAttribute deletes an extended attribute.
func (f *Files) RemoveAttribute(ctx context.Context, key, name string) error {
	return f.withAttributes(ctx, func(s *session) error { return s.RemoveXAttr(path.Clean("/"+key), name) })
}

func (f *Files) withAttributes(ctx context.Context, operation func(*session) error) error {
	err := f.do(ctx, operation)
	var remote hadoop.Error
	if errors.Is(err, fs.ErrPermission) || errors.As(err, &remote) && !slices.Contains(transientExceptions, path.Ext(remote.Exception())) {
		return fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	return err
}
