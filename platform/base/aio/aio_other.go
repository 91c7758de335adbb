//go:build !linux

package aio

import "errors"

// Queue requires Linux.
type Queue struct{}

// NewQueue returns errors.ErrUnsupported.
func NewQueue(int) (*Queue, error) { return nil, errors.ErrUnsupported }

// Run returns errors.ErrUnsupported.
func (*Queue) Run([]Read) error { return errors.ErrUnsupported }
