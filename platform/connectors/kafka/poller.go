package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/weirstream/weir/platform/record/connector"
)

// Watched implements connector.Watched. A Poller detects new records.
func (s *Source) Watched() bool { return true }

// Poller polls the end offsets of topics, with one request for all sleeping sources.
type Poller struct{ client *client }

// IdleSource is a topic that is not currently being read, with its last positions.
type IdleSource struct {
	Topic       string
	Uncommitted bool // see SourceConfig
	Grows       bool // new partitions are also read
	At          map[string]connector.Position
}

// NewPoller returns a Poller. It connects on first use.
func NewPoller(c Cluster) (*Poller, error) {
	cl, err := c.connect("")
	if err != nil {
		return nil, err
	}
	return &Poller{cl}, nil
}

// News reports for each topic whether it has unread records.
func (l *Poller) News(ctx context.Context, of []IdleSource) ([]bool, error) {
	var ends [2]kadm.ListedOffsets // of committed records, of all
	for i, list := range []func(context.Context, ...string) (kadm.ListedOffsets, error){l.client.admin.ListCommittedOffsets, l.client.admin.ListEndOffsets} {
		var topics []string
		seen := map[string]bool{}
		for _, t := range of {
			if (i == 1 || !t.Uncommitted) && !seen[t.Topic] {
				seen[t.Topic] = true
				topics = append(topics, t.Topic)
			}
		}
		if len(topics) == 0 {
			continue
		}
		if err := l.client.ask(ctx, func(ctx context.Context) (err error) {
			ends[i], err = list(ctx, topics...)
			return err
		}); err != nil {
			return nil, err
		}
	}
	var described kadm.TopicDetails
	if err := l.client.ask(ctx, func(ctx context.Context) (err error) {
		if names := slices.Collect(maps.Keys(ends[1])); len(names) > 0 { // no names would list all topics
			described, err = l.client.admin.ListTopics(ctx, names...)
		}
		return err
	}); err != nil {
		return nil, err
	}
	news := make([]bool, len(of))
	for i, t := range of {
		at := ends[0]
		if t.Uncommitted {
			at = ends[1]
		}
		news[i] = t.goesOn(at[t.Topic], ends[1][t.Topic]) || t.recreated(described[t.Topic].ID)
	}
	return news, nil
}

// goesOn compares a topic's last positions with its end offsets and reports whether it must be read. Any inconsistency is left to the
// reader to report.
func (t *IdleSource) goesOn(ends, highWatermarks map[int32]kadm.ListedOffset) bool {
	if _, gone := ends[-1]; gone || len(ends) < len(t.At) || t.Grows && len(ends) > len(t.At) {
		return true
	}
	for partition, end := range ends {
		left, ok := t.At[fmt.Sprint(partition)]
		if !ok || kerr.IsRetriable(end.Err) {
			continue
		}
		// A position may lie inside an open transaction, between the last stable offset and the high watermark.
		high := highWatermarks[partition]
		if pos, err := parsePosition(left); err != nil || end.Err != nil || end.Offset > pos.Offset || high.Err == nil && high.Offset < pos.Offset {
			return true
		}
	}
	return false
}

// recreated reports whether the positions belong to an earlier topic of the same name.
func (t *IdleSource) recreated(id kadm.TopicID) bool {
	for _, left := range t.At {
		if pos, err := parsePosition(left); err == nil && pos.Topic != "" && id != (kadm.TopicID{}) && pos.Topic != id.String() {
			return true
		}
	}
	return false
}

// Close closes its connections.
func (l *Poller) Close() error {
	l.client.Close()
	return nil
}
