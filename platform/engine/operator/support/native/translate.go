package native

import "github.com/weirstream/weir/abi/schema"

// Translator is the planned configuration of a pipeline file's operator for which a SQL operator has the same output.
// That operator runs instead.
type Translator interface {
	// Translate returns the kind and the configuration of the SQL operator, given the planned inputs and output.
	Translate(inputs []Input, out *schema.Schema) (kind string, config any, err error)
}
