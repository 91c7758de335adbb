package postgres

import (
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// tablePin keeps a sink on the table that its unqualified name first referred to. The search path can later find a table of
// another schema. A table that is moved to another schema, or replaced within its schema, remains the sink's table.
type tablePin struct {
	mu              sync.Mutex
	pinned, current resolvedName // each is empty until it is known
}

type resolvedName struct{ requested, resolved, oid string }

const pinSeparator = "\x00"

// TableID implements database.TablePin.
func (p *tablePin) TableID() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pinned.oid == "" {
		return ""
	}
	return strings.Join([]string{p.pinned.requested, p.pinned.resolved, p.pinned.oid}, pinSeparator)
}

// PinTable implements database.TablePin.
func (p *tablePin) PinTable(earlier string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if parts := strings.Split(earlier, pinSeparator); len(parts) == 3 {
		p.pinned = resolvedName{parts[0], parts[1], parts[2]}
	}
	return p.check()
}

// observe is called whenever the name has been looked up. p can be nil.
func (p *tablePin) observe(t *table) error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = resolvedName{string(t.requested), t.name, t.oid}
	return p.check()
}

func (p *tablePin) check() error {
	was, now := p.pinned, p.current
	switch {
	case now.oid == "":
	case was.requested == now.requested && was.resolved != now.resolved && was.oid != now.oid:
		return shadowedName(Name(now.requested), now.resolved, was.resolved)
	default:
		p.pinned = now
	}
	return nil
}

func shadowedName(name Name, now, was string) error {
	return connector.Permanentf(nil, "the name %s now refers to table %s instead of %s; rename that table or restore the user's search path, or qualify the name with a schema", name, now, was)
}
