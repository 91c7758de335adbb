package migrate

import (
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// keyLimitReasons matches the wording of all releases, because a stored dead letter has no error type.
var keyLimitReasons = lazyregexp.New(`its key has \d+ bytes|order by fewer or shorter columns|shorten it (with|by) LEFT|shorter columns in ORDER BY|order by shorter ones`)

// IsKeyLimit reports whether a dead letter has exceeded a size limit, which a backfill may no longer have.
func IsKeyLimit(reason string) bool { return keyLimitReasons.MatchString(reason) }

// formerMessages identify the subclasses of failures that 0.1 and 0.2 have stored as
// plain user errors. The messages of this version can be reworded without changing this table.
var formerMessages = []struct {
	text  string
	class catalog.ErrorClass
}{
	{"data_lost in split ", catalog.ErrorDataLost},
	{"cannot determine whether the transaction was published", catalog.ErrorInDoubt},
	{"the committed output cannot be published, and retrying will not help", catalog.ErrorUnpublishable},
	{"weir namespace limit ", catalog.ErrorLimit},
}

// ErrorClass returns the class of a stored failure.
func ErrorClass(e *catalog.JobError) catalog.ErrorClass {
	if e.Class == catalog.ErrorUser {
		for _, m := range formerMessages {
			if strings.Contains(e.Text, m.text) {
				return m.class
			}
		}
	}
	return e.Class
}
