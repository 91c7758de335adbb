package sqlfile

import (
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// wholeHourOffset matches a time zone such as GMT+08:00.
var wholeHourOffset = lazyregexp.New(`^GMT([+-])0?(\d{1,2}):00$`)

// zoneName returns the IANA name of a whole-hour offset, and any other name unchanged. The sign of an Etc zone
// is the opposite of its offset.
func zoneName(v string) string {
	m := wholeHourOffset.FindStringSubmatch(v)
	if m == nil {
		return v
	}
	name := "Etc/GMT" + map[string]string{"+": "-", "-": "+"}[m[1]] + m[2]
	if _, err := time.LoadLocation(name); err != nil {
		return v
	}
	return name
}

// pipelineName returns the name for the value of pipeline.name. Flink's job names often contain spaces.
func pipelineName(v string) string { return strings.Join(strings.Fields(v), "-") }
