package modulefile

import (
	"crypto/sha256"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/store/modules/bundle"
)

// Digest returns the digest that a module has on a server after it is pushed.
func Digest(path string) (string, error) {
	wasm, assets, err := Read(path)
	if err != nil {
		return "", err
	}
	return DigestOf(wasm, assets)
}

// DigestOf returns the digest of a module's contents.
func DigestOf(wasm []byte, assets []frame.Asset) (string, error) {
	b, err := bundle.Encode(wasm, assets)
	return fmt.Sprintf("sha256:%x", sha256.Sum256(b)), err
}
