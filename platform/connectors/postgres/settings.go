package postgres

import (
	"errors"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

const instantType = "timestamptz"

var captureCapabilities = connector.SourceCapabilities{Replay: connector.ReplaySnapshot, CheckReplay: checkReplay, Consumes: true}

func checkReplay(s connector.Settings) error {
	err := connector.RejectStarts(string(Latest), "latest-offset", string(AtSlot))(s)
	if err == nil && s.Has("slot") {
		return errors.New("specifies a replication slot that the running pipeline is already using")
	}
	return err
}

func normalize(s connector.Settings, columns *schema.Schema) {
	database.NormalizeExactFloats(s, columns)
	s.Rewrite("table", func(table string) string {
		if in := s.Text("schema_name"); in != "" && !strings.Contains(table, ".") {
			table = in + "." + table
		}
		return strings.TrimPrefix(table, "public.")
	})
	delete(s, "schema_name")
}
