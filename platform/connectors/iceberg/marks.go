package iceberg

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// A mark is a table property that contains a writer's last committed checkpoint, the date of that commit and the sequence
// number of its snapshot, if it has one. It changes only together with the snapshot that adds the checkpoint's rows. See ADR 64.
const markPrefix = "weir."

// markFor is how long a mark is kept after its last change.
const markFor = 100 * 24 * time.Hour

func mark(checkpoint uint64, now time.Time) string {
	return fmt.Sprintf("%d %s", checkpoint, now.UTC().Format(time.DateOnly))
}

// marked reports whether a writer has committed a checkpoint. The table may have been rolled back since; see Sink.contains.
func marked(marks map[string]string, w connector.WriterID, checkpoint uint64) bool {
	last := readMark(marks, w).checkpoint
	return last != 0 && last >= checkpoint
}

// writerMark is a parsed mark. Its missing parts are zero.
type writerMark struct {
	checkpoint uint64
	day        time.Time
	sequence   int64
}

func readMark(marks map[string]string, w connector.WriterID) writerMark {
	return parseMark(marks[markPrefix+w.String()])
}

func parseMark(value string) (m writerMark) {
	var date string
	_, _ = fmt.Sscan(value, &m.checkpoint, &date, &m.sequence) // the later parts are optional
	m.day, _ = time.Parse(time.DateOnly, date)
	return m
}

// forgotten returns the names of the marks that are older than markFor.
func forgotten(properties map[string]string, now time.Time) (names []string) {
	for name, value := range properties {
		if !strings.HasPrefix(name, markPrefix) {
			continue
		}
		if day := parseMark(value).day; !day.IsZero() && now.Sub(day) > markFor {
			names = append(names, name)
		}
	}
	return names
}
