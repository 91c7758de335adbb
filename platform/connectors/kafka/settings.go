package kafka

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

const upsertAlias = "upsert-kafka"

var sourceCapabilities = connector.SourceCapabilities{
	Replay:         connector.ReplayLog,
	PartitionedLog: true,
	CheckReplay:    connector.RejectStarts(string(Latest), "latest-offset", string(AtGroup), "group-offsets"),
	Overlaps:       overlaps,
	DetectsLoss:    true, Projects: true,
}

func normalizeSource(s connector.Settings, _ *schema.Schema) {
	if s.Has("topic_pattern") || strings.Contains(s.Text("topic"), topicListSeparator) {
		s.SetRole(connector.RoleSelection, "topic") // the positions name their topics, so they stay valid if the list changes
	}
	start, err := ParseStart(cmp.Or(s.Text("start"), string(Earliest)), 0, s.Text("start_offsets"))
	if err != nil || start.Kind == AtGroup || start.Kind == AtOffsets {
		return
	}
	s.SetRole(connector.RoleTuning, "group", "auto_offset_reset")
	if start.Kind == Earliest {
		delete(s, "start")
	}
}

// overlaps reports whether two sources can select the same topic. A pattern can select any.
func overlaps(a, b connector.Settings) bool {
	topics := func(s connector.Settings) []string {
		return strings.FieldsFunc(s.Text("topic"), func(r rune) bool { return r == ';' || r == ' ' })
	}
	x, y := topics(a), topics(b)
	return len(x) == 0 || len(y) == 0 || slices.ContainsFunc(x, func(topic string) bool { return slices.Contains(y, topic) })
}
