package timezone

import "github.com/weirstream/weir/platform/base/lazyregexp"

// utcNames matches the spellings of UTC, and an empty name. An unescaped plus sign in a URL is decoded as a space.
var utcNames = lazyregexp.New(`(?i)^(Etc/)?(UTC?|UCT|GMT|Z|Zulu|Universal|Greenwich)?([-+ ]?0[0:]*)?$`)

// IsUTC reports whether a name is empty or a spelling of UTC.
func IsUTC(name string) bool { return utcNames.MatchString(name) }
