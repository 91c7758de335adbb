package runtime

import (
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weirstream/weir/abi/schema"
)

// Limits of parsedSchemas.
const (
	maxParsedSchemas     = 256
	maxParsedSchemaBytes = 4 << 10 // of the text
)

// parsedSchemas lets the operators and tasks that start together share their schemas.
var parsedSchemas, _ = lru.New[string, *schema.Schema](maxParsedSchemas) // fails only for a size below 1

// Schemas parses schema strings.
func Schemas(texts []string) ([]*schema.Schema, error) {
	out := make([]*schema.Schema, len(texts))
	for i, text := range texts {
		s, ok := parsedSchemas.Get(text)
		if !ok {
			var err error
			if s, err = schema.Parse(text); err != nil {
				return nil, err
			}
			if len(text) <= maxParsedSchemaBytes {
				parsedSchemas.Add(text, s)
			}
		}
		out[i] = s
	}
	return out, nil
}
