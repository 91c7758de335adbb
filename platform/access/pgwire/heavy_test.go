package pgwire_test

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/jdbc"
)

func init() { connectors.Include([]connector.Connector{jdbc.Connector}) }
