package kafka

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// position is a reader's position in a partition.
type position struct {
	// Topic is the topic ID, which changes when the topic is recreated. It is empty if the broker reports none.
	Topic  string `json:"topic,omitempty"`
	Offset int64  `json:"offset"` // of the next record
	// Last is the last record that was read. A broker that was restored from older data reuses its offset.
	Last recordStamp `json:"last,omitzero"`
	// Current is the time, in milliseconds, up to which a table with a key has been read; see deleteWatch.
	Current int64 `json:"current,omitempty"`
}

// recordStamp identifies a record.
type recordStamp struct {
	Offset int64 `json:"offset"`
	Millis int64 `json:"time"`
}

func parsePosition(p connector.Position) (position, error) {
	at := position{Offset: -1}
	if err := json.Unmarshal(p, &at); err != nil || at.Offset < 0 {
		return at, fmt.Errorf("invalid partition position %q", p)
	}
	return at, nil
}

func (p position) encode() connector.Position {
	b, err := json.Marshal(p)
	if err != nil {
		panic(err) // a string and integers
	}
	return b
}
