// Package mask uses the host's regular expressions, which only the Go SDK offers.
package mask

import (
	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/regexp"
)

var address = regexp.MustCompile(`(\pL)\pL*@(\w+)`)

var _ = weir.Scalar("mask", func(text string) (string, error) { return address.ReplaceAllString(text, "${1}…@$2"), nil })
