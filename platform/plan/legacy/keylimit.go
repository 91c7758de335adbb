package legacy

import "github.com/weirstream/weir/platform/base/lazyregexp"

// keyLimitReasons matches the wording of all releases, because a stored dead letter has no error type.
var keyLimitReasons = lazyregexp.New(`its key has \d+ bytes|order by fewer or shorter columns|shorten it (with|by) LEFT|shorter columns in ORDER BY|order by shorter ones`)

// IsKeyLimit reports whether the reason of a dead letter is a size limit that plan version 3 has lifted.
func IsKeyLimit(reason string) bool { return keyLimitReasons.MatchString(reason) }
