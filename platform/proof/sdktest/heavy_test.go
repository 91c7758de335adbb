package sdktest

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/heavy"
)

func init() { connectors.Include(heavy.Connectors) }
