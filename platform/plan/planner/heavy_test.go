package planner

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/kafka"
)

func init() { connectors.Include([]connector.Connector{kafka.Connector}) }
