package pgwire_test

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/jdbc"
	"github.com/weirstream/weir/platform/record/connector"
)

func init() { connectors.Include([]connector.Connector{jdbc.Connector}) }
