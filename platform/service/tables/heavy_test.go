package tables_test

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/jdbc"
	"github.com/weirstream/weir/platform/record/connector/kafka"
	"github.com/weirstream/weir/platform/record/connector/postgres"
)

func init() { connectors.Include([]connector.Connector{kafka.Connector, jdbc.Connector, postgres.CDC}) }
