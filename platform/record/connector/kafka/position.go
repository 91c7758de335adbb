package kafka

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// position is where a reader stands in a partition.
type position struct {
	// Topic is the id of the topic, which another one of the same name does not have;
	// empty: the broker gives none.
	Topic  string `json:"topic,omitempty"`
	Offset int64  `json:"offset"` // of the next record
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
		panic(err) // a text and a number
	}
	return b
}
