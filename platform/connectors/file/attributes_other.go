//go:build !linux && !darwin

package file

import (
	"errors"
	"os"
)

func listAttributes(*os.File) ([]string, error) { return nil, errors.ErrUnsupported }
func setAttribute(*os.File, string) error       { return errors.ErrUnsupported }
func removeAttribute(*os.File, string) error    { return errors.ErrUnsupported }
