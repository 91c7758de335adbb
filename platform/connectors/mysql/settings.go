package mysql

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

const instantType = "TIMESTAMP"

var captureCapabilities = connector.SourceCapabilities{Replay: connector.ReplaySnapshot, CheckReplay: connector.RejectStarts(string(Latest), flinksLatest)}

func normalize(s connector.Settings, columns *schema.Schema) {
	database.NormalizeExactFloats(s, columns, schema.Bool)
}
