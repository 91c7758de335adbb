package frontend

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/jdbc"
	"github.com/weirstream/weir/platform/connectors/kafka"
	"github.com/weirstream/weir/platform/connectors/postgres"
	"github.com/weirstream/weir/platform/record/connector"
)

func init() { connectors.Include([]connector.Connector{kafka.Connector, jdbc.Connector, postgres.CDC}) }
