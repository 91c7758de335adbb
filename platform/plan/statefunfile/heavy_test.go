package statefunfile

import (
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/heavy"
)

func init() { connectors.Include(heavy.Connectors) }
