package status

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/jdbc"
	"github.com/weirstream/weir/platform/record/connector/mysql"
)

func init() { connectors.Include([]connector.Connector{jdbc.Connector, mysql.Connector}) }
