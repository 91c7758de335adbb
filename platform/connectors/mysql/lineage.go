package mysql

import (
	"slices"
	"strings"
)

// lineage records which transactions before a position the output depends on. A server that lacks only other
// transactions, after a failover or a restore, can still be read. Earlier releases ignore it, and omit it from the
// positions that they write. See ADR 122.
type lineage struct {
	// Anchor is the position after the last snapshot, or after the last transaction that changed a captured table.
	Anchor anchor `json:"anchor,omitzero"`

	// The remaining fields are only used with MySQL's GTIDs, except that Absent also lists the domains that MariaDB lacks.

	// Changed lists the last transaction of each origin that changed a captured table. It is replaced, never modified.
	Changed []string `json:"changed,omitempty"`
	// Unread are the transactions before the last snapshot. Any of them may have changed a captured table.
	Unread string `json:"unread,omitempty"`
	// Searched is set once errant transactions have been removed from Unread.
	Searched bool `json:"searched,omitempty"`
	// Absent and Harmless are the transactions that were removed from the position because a server lacked them.
	// Only those in Absent may have changed a captured table.
	Absent   string `json:"absent,omitempty"`
	Harmless string `json:"harmless,omitempty"`
}

// anchor is a position to which the source can return without emitting any change twice.
type anchor struct {
	Set     bool            `json:"set"`
	GTIDs   gtids           `json:"gtids,omitempty"` // replaced, never modified
	Spot    spot            `json:"spot,omitzero"`
	Created int64           `json:"created,omitempty"`
	Last    lastTransaction `json:"last,omitzero"`
}

func (p *position) setAnchor() {
	p.Lineage.Anchor = anchor{Set: true, GTIDs: slices.Clone(p.GTIDs), Spot: p.Spot, Created: p.Created, Last: p.Last}
}

// noteSnapshot records that the output may depend on all transactions before the position.
func (p *position) noteSnapshot() {
	p.setAnchor()
	p.Lineage.Unread, p.Lineage.Searched = p.Made, false
}

// noteChange records that the last transaction has changed a captured table.
func (p *position) noteChange() {
	p.setAnchor()
	if name := p.Last.Name; p.Made != "" && name != "" {
		origin := func(gtid string) string { return gtid[:strings.LastIndexByte(gtid, ':')+1] }
		others := slices.DeleteFunc(slices.Clone(p.Lineage.Changed), func(other string) bool { return origin(other) == origin(name) })
		p.Lineage.Changed = append(others, name)
	}
}

// atAnchor returns the position with the fields of its anchor. MySQL's GTIDs are left to rewind.
func (p *position) atAnchor() position {
	at, a := *p, &p.Lineage.Anchor
	at.GTIDs, at.Spot, at.Created, at.Last = slices.Clone(a.GTIDs), a.Spot, a.Created, a.Last
	return at
}

// serverGTIDs describes the transactions of a MySQL server.
type serverGTIDs struct {
	uuid             string
	executed, purged gtidSet
}

// positionGTIDs are the parsed GTID sets of a position.
type positionGTIDs struct{ made, changed, unread, absent, harmless gtidSet }

func (p *position) parseGTIDs() (g positionGTIDs, err error) {
	parse, l := parseSets(&err), &p.Lineage
	g = positionGTIDs{parse(p.Made), parse(strings.Join(l.Changed, ",")), parse(l.Unread), parse(l.Absent), parse(l.Harmless)}
	return g, err
}

func (p *position) storeGTIDs(g *positionGTIDs) {
	p.Made, p.Lineage.Unread, p.Lineage.Absent, p.Lineage.Harmless = g.made.String(), g.unread.String(), g.absent.String(), g.harmless.String()
}

// relevant returns the transactions that may have changed a captured table.
func (g *positionGTIDs) relevant() gtidSet { return g.unread.union(g.changed.withEarlier()) }

// readmit adds transactions to the position that an earlier server lacked and this server has. It returns those that
// may have changed a captured table. They cannot be read now, because they would overwrite newer rows.
func (g *positionGTIDs) readmit(s *serverGTIDs) (doubtful gtidSet) {
	doubtful = g.absent.minus(g.made).intersect(s.executed)
	g.made, g.unread = g.made.union(doubtful).union(g.harmless.intersect(s.purged)), g.unread.union(doubtful)
	g.absent, g.harmless = g.absent.minus(g.made), g.harmless.minus(g.made)
	return doubtful
}

// remove removes missing transactions from the position, and returns those that may have changed a captured table.
// It reports false if the output certainly contains changes that the server lacks, or if the server has lost its own
// transactions from before the snapshot, whose GTIDs it reuses.
func (g *positionGTIDs) remove(missing gtidSet, s *serverGTIDs) (doubtful gtidSet, ok bool) {
	doubtful = missing.intersect(g.relevant())
	if len(missing.intersect(g.changed)) > 0 || len(doubtful.from(s.uuid)) > 0 || len(g.made.minus(missing)) == 0 {
		return nil, false
	}
	g.made, g.unread = g.made.minus(missing), g.unread.minus(missing)
	g.absent, g.harmless = g.absent.union(doubtful), g.harmless.union(missing.minus(doubtful))
	return doubtful, true
}

// rewind makes the source read the transactions again that did not change a captured table, because
// their GTIDs may now belong to transactions that do. It reports false if no transaction would remain, because
// a position cannot be the empty set.
func (g *positionGTIDs) rewind(s *serverGTIDs) bool {
	g.made = g.made.intersect(g.relevant().union(s.purged))
	return len(g.made) > 0
}
