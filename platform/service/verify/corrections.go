package verify

import (
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// corrections is a bounded list.
type corrections struct {
	list      []Correction
	bytes     int
	truncated bool

	maxRows, maxBytes int
}

// emptyCorrections returns a list with the limits for one target.
func (j *Job) emptyCorrections() corrections {
	if j.Mode.Unlimited {
		return corrections{maxRows: maxPassRows / len(j.Targets), maxBytes: maxPassBytes / len(j.Targets)}
	}
	return corrections{maxRows: MaxRepairRows, maxBytes: MaxRepairBytes}
}

func (l *corrections) add(c Correction) {
	if size := l.bytes + len(c.Key) + len(c.Row); len(l.list) < l.maxRows && (size <= l.maxBytes || len(l.list) == 0) {
		l.list, l.bytes = append(l.list, c), size
	} else {
		l.truncated = true
	}
}

// selectCorrections completes the outcome of a comparison for a repair. An extra row can be an expected one with another
// spelling of its key, so it is deleted only if all missing rows are written too.
func (c *comparison) selectCorrections() {
	switch {
	case c.extraKeys == 0, c.writes.truncated:
	case !c.deletesExtra:
		c.note("rows whose keys the query does not produce are not deleted without --delete-extra, because another writer may own them (keys: %d)", c.extraKeys)
	case c.Report.UnprovenKeys > 0 && c.hasLooseKey():
		c.note("extra rows are not deleted, because they may belong to unproven keys")
	default:
		for _, d := range c.deletes.list {
			c.writes.add(d)
		}
	}
	if c.Corrections = c.writes.list; c.writes.truncated || c.deletes.truncated {
		c.Truncated = true
		c.note("one run repairs at most %d rows or %d MiB; run it again", c.writes.maxRows, c.writes.maxBytes>>20)
	}
}

// hasLooseKey reports whether different keys of the query can identify the same row of the table.
func (c *comparison) hasLooseKey() bool {
	return slices.ContainsFunc(c.spool.key.positions, func(column int) bool {
		s := c.storage[column]
		exactInteger := c.spool.rows.schema.Fields[column].Type.Kind.Integer() && !s.Converts && s.Scale >= 0
		return s != (database.Storage{}) && !exactInteger
	})
}
