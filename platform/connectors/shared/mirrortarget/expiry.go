package mirrortarget

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// A resync repeats only recent deletes. It therefore cannot repair a destination that was rolled back to before an expired one.

const keepsDeletedRows = "lacks deletes that are no longer retained, so a resync would keep deleted rows"

// Expire records a mirror.Expire.
func (t *Tables) Expire(e mirror.Event) {
	t.update(e.Table.Name, func(s *status) { s.Expired = max(s.Expired, e.Checkpoint) })
}

// CheckExpired returns a *TableError if a destination that was rolled back to a checkpoint lacks an expired delete.
func (t *Tables) CheckExpired(table, destination string, checkpoint uint64) error {
	if checkpoint >= t.get(table).Expired {
		return nil
	}
	return &TableError{fmt.Errorf("%s was rolled back and %s; delete it, and then resync the table", destination, keepsDeletedRows)}
}

// TopicState describes the topic of a table after a rollback.
type TopicState struct {
	Name       string
	HasRecords bool
	Last       uint64 // the writer's last checkpoint in it; 0 if that is unknown
}

// ExplainLoss returns err. If that is a *connector.OutputLost, it names the topics that a resync cannot repair. inspect
// describes the topic of a table.
func (t *Tables) ExplainLoss(err error, inspect func(w connector.WriterID, table, id string) (TopicState, error)) error {
	lost, ok := errors.AsType[*connector.OutputLost](err)
	if !ok {
		return err
	}
	t.mu.Lock()
	all := maps.Clone(t.all)
	t.mu.Unlock()
	var topics []string
	for table, s := range all {
		if s.Expired == 0 {
			continue
		}
		topic, err := inspect(lost.Mark.Writer, table, s.ID)
		if err != nil {
			return fmt.Errorf("inspect topic %s after a rollback: %w", topic.Name, err)
		}
		if topic.HasRecords && topic.Last < s.Expired {
			topics = append(topics, topic.Name)
		}
	}
	if slices.Sort(topics); len(topics) > 0 {
		lost.Irreparable = fmt.Sprintf("it %s; delete the topics %s, and then run weir pipeline resync", keepsDeletedRows, strings.Join(topics, ", "))
	}
	return err
}
