package source

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// IsMirror reports whether the source captures all tables of a schema.
func (c *Config) IsMirror() bool { return strings.HasSuffix(c.Connector, mirror.Suffix) }

// CapturesChanges reports whether the source reads the log of a database.
func (c *Config) CapturesChanges() bool {
	return c.IsMirror() || connectors.SourceCapabilities(c.Connector).Replay == connector.ReplaySnapshot
}

// TextOption returns the value or the default of a string option. It is empty if the connector has no such option.
func (c *Config) TextOption(name string) string {
	spec, err := connectors.SourceSpec(c.Connector)
	if err != nil || !spec.Has(name) {
		return ""
	}
	values, err := spec.Read(c.Options)
	if err != nil {
		return ""
	}
	return values.Text(name)
}

// CheckResync returns an error if a CDC source cannot be resynced. Its text continues "source NAME".
func (c *Config) CheckResync() error {
	if start := c.TextOption("start"); start != "" && start != "initial" {
		return fmt.Errorf("has the start position '%s', so it takes no snapshots", start)
	}
	if c.SharedLog == "" {
		return errors.New("does not use a shared CDC connection, which is required to delete rows")
	}
	return nil
}

// requestResync passes the requests to the connector. A request for all sources can be older than this source.
func (o *Operator) requestResync() {
	if requestResync := o.hooks().RequestResync; requestResync != nil && len(o.ctx.Resyncs) > 0 && o.config.CheckResync() == nil {
		requestResync(o.ctx.Resyncs)
	}
}

// noteResyncRequests records whether a new request will repair the loss of a restored split.
func (o *Operator) noteResyncRequests(s *split) {
	for _, r := range o.ctx.Resyncs {
		if r.Table == "" && r.ID > s.Resync {
			s.Resync, s.Repairing = r.ID, s.Loss != ""
		}
	}
}

// clearRepairedLosses forgets each loss in the checkpoint that completes its resync.
func (l *sharedLog) clearRepairedLosses() {
	if !slices.ContainsFunc(l.members, func(m *Operator) bool { return m.splits[0].Repairing }) {
		return
	}
	tables, incomplete := statusFunc(l.progress.Status).list(), make([]bool, len(l.members))
	for i, t := range tables {
		member := min(i, len(l.members)-1)
		if t.Phase != connector.TableStreaming || t.Requested < l.members[member].splits[0].Resync {
			incomplete[member] = true
		}
	}
	for i, m := range l.members {
		if s := m.splits[0]; s.Repairing && i < len(tables) && !incomplete[i] {
			s.Loss, s.Repairing, m.gapsRepaired = "", false, true
		}
	}
}

// markOutdatedTables counts a gap for each table whose correction a checkpoint interrupts, so that its results are reported as
// incomplete until the correction ends.
func (l *sharedLog) markOutdatedTables() {
	if l.progress.Snapshot == "" {
		return
	}
	for i, t := range statusFunc(l.progress.Status).list() {
		m := l.members[min(i, len(l.members)-1)]
		if s := m.splits[0]; t.Outdated && s.Loss == "" {
			s.Loss, s.Repairing = t.Detail, true
			m.ctx.Meter.InputGaps.Add(1)
		}
	}
}

// TakeGapsRepaired reports whether a resync has restored all skipped input since the last call.
func (o *Operator) TakeGapsRepaired() (repaired bool) {
	repaired, o.gapsRepaired = o.gapsRepaired, false
	return repaired
}
