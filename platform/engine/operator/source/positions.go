package source

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// SplitPositions returns the positions of a source's unfinished splits in a checkpoint.
func SplitPositions(items []snapshot.Item) (map[string]connector.Position, error) {
	at := map[string]connector.Position{}
	for _, item := range items {
		if item.Kind != snapshot.KindSplit {
			continue
		}
		p, err := readProgress(item)
		if err != nil {
			return nil, fmt.Errorf("split %s: %w", item.Key, err)
		}
		if !p.Ended && !p.Excluded {
			at[item.Key] = p.Position
		}
	}
	return at, nil
}

// IdleUntilFirstRecord reports whether a source of an empty topic does nothing until the first record arrives,
// and reads the same records regardless of when it is opened.
func IdleUntilFirstRecord(config json.RawMessage) bool {
	var c Config
	var topic struct {
		Start   string `json:"start"`
		Bounded bool   `json:"bounded"`
	}
	if json.Unmarshal(config, &c) != nil || c.Connector != topicConnector || json.Unmarshal(c.Options, &topic) != nil {
		return false
	}
	clock := c.Declared != nil && c.Declared.clocked() // windows end by processing time
	return !topic.Bounded && !clock && c.Hold == "" && (topic.Start == "" || topic.Start == "earliest" || topic.Start == "start")
}

// UsesProcessingTime reports whether the rows of a source get the time at which they are read.
func UsesProcessingTime(config json.RawMessage) bool {
	var c Config
	return json.Unmarshal(config, &c) == nil && c.Declared != nil && c.Declared.clocked()
}

// SharedLogOf returns the name of the log that a source shares, or an empty string.
func SharedLogOf(config json.RawMessage) string {
	var c Config
	_ = json.Unmarshal(config, &c) // Open reports an invalid configuration
	return c.SharedLog
}

// ParseConfig decodes a stored configuration, for packages below package physical.
func ParseConfig(stored json.RawMessage) (c Config, err error) {
	err = json.Unmarshal(stored, &c)
	return c, err
}
