package join

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// Translate implements native.Translator.
func (c Config) Translate([]native.Input, *schema.Schema) (string, any, error) {
	ttl, err := c.ttl()
	return equijoin.Kind, equijoin.Config{
		Join: equijoin.Inner, RightKey: c.RightKey, RightPrefix: c.RightPrefix, TTLMs: [sides]int64{ttl.Milliseconds(), ttl.Milliseconds()}, Ordered: true,
	}, err
}
