package topics

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Position marks the records that a topic had stored when a publication returned. Its text is
// TOPIC@INCARNATION.SEQUENCE, with one sequence per shard.
type Position struct {
	Topic       string
	Incarnation uint64
	// Sequences is nil for the end of the topic at the time of a read. A duplicate has no sequence of its own.
	Sequences []uint64
}

func (p Position) String() string {
	text := strconv.AppendUint([]byte(p.Topic+"@"), p.Incarnation, 10)
	for _, sequence := range p.Sequences {
		text = strconv.AppendUint(append(text, '.'), sequence, 10)
	}
	return string(text)
}

// ParsePosition is the inverse of Position.String.
func ParsePosition(text string) (p Position, err error) {
	var numbers string
	p.Topic, numbers, _ = strings.Cut(text, "@")
	for i, part := range strings.Split(numbers, ".") {
		n, err := strconv.ParseUint(part, 10, 64)
		switch {
		case err != nil || p.Topic == "":
			return p, problem.Refuse(catalog.ErrInvalid, "invalid position %.80q", text)
		case i == 0:
			p.Incarnation = n
		default:
			p.Sequences = append(p.Sequences, n)
		}
	}
	return p, nil
}

// Receipt is the result of a publication with an optional deduplication ID.
type Receipt struct {
	Position   string
	Duplicates int
}
