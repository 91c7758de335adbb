package iceberg

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// A mark is a table property that contains a writer's last committed checkpoint and the date of that commit. It
// changes only together with the snapshot that adds the checkpoint's rows. See ADR 64.
const markPrefix = "weir."

// markFor is how long a mark is kept after its last change.
const markFor = 100 * 24 * time.Hour

func mark(checkpoint uint64, now time.Time) string {
	return fmt.Sprintf("%d %s", checkpoint, now.UTC().Format(time.DateOnly))
}

// marked reports whether the table contains the rows of a writer's checkpoint.
func marked(marks map[string]string, w connector.WriterID, checkpoint uint64) bool {
	last, _ := readMark(marks, w)
	return last != 0 && last >= checkpoint
}

// readMark returns the checkpoint and the date of a writer's mark, or 0 if it has none.
func readMark(marks map[string]string, w connector.WriterID) (checkpoint uint64, day time.Time) {
	last, date, _ := strings.Cut(marks[markPrefix+w.String()], " ")
	checkpoint, err := strconv.ParseUint(last, 10, 64)
	if err != nil {
		return 0, day
	}
	day, _ = time.Parse(time.DateOnly, date)
	return checkpoint, day
}

// forgotten returns the names of the marks that are older than markFor.
func forgotten(properties map[string]string, now time.Time) (names []string) {
	for name, value := range properties {
		_, day, _ := strings.Cut(value, " ")
		if at, err := time.Parse(time.DateOnly, day); strings.HasPrefix(name, markPrefix) && err == nil && now.Sub(at) > markFor {
			names = append(names, name)
		}
	}
	return names
}
