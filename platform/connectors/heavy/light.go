//go:build light

package heavy

import "github.com/weirstream/weir/platform/record/connector"

// Connectors is empty in a quick build. Package all reports their names as omitted.
var Connectors []connector.Connector
