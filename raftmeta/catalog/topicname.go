package catalog

import (
	"slices"
	"strings"
)

// checkTopicName is like checkName, but accepts dots between other characters. It depends on the level, so that replaying
// an older Raft log rejects the same commands.
func checkTopicName(name string, level int) error {
	parts := strings.Split(name, ".")
	if level >= LevelDottedTopics && !slices.Contains(parts, "") && checkName("topic", strings.Join(parts, "_")) == nil {
		return nil
	}
	return checkName("topic", name)
}

func (c *CreateTopic) valueLevel() int {
	if strings.Contains(c.Name, ".") {
		return LevelDottedTopics
	}
	return LevelReleased
}
