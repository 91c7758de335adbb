package migrate

import "github.com/weirstream/weir/platform/base/lazyregexp"

// keyLimitReasons matches the wording of all releases, because a stored dead letter has no error type.
var keyLimitReasons = lazyregexp.New(`its key has \d+ bytes|order by fewer or shorter columns|shorten it (with|by) LEFT|shorter columns in ORDER BY|order by shorter ones`)

// IsKeyLimit reports whether a dead letter has exceeded a size limit, which a backfill may no longer have.
func IsKeyLimit(reason string) bool { return keyLimitReasons.MatchString(reason) }
