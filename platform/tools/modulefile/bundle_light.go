//go:build light

package modulefile

import (
	"errors"

	"github.com/weirstream/weir/abi/frame"
)

var errLight = errors.New("this build (-tags light) cannot bundle TypeScript: use a full build")

func bundled(string) ([]frame.Asset, error) { return nil, errLight }

func bundledSource(string, string) ([]frame.Asset, error) { return nil, errLight }

// Code is not available in light builds.
func Code(string) ([]byte, error) { return nil, errLight }
