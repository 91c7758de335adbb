package mirrorsink

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

func (p *publication) inspect(ctx context.Context, name string) (layout *Layout, err error) {
	err = p.step(ctx, func() (err error) {
		layout, err = p.session.Inspect(ctx, name)
		return err
	})
	return layout, err
}

func fingerprint(l *Layout) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, l))) }

// reconcile makes the binding describe the actual table, and returns its layout or nil.
func (p *publication) reconcile(ctx context.Context, t *table) (*Layout, error) {
	layout, err := p.inspect(ctx, t.name)
	if err != nil {
		return nil, err
	}
	if i := t.Intent; i != nil && layout != nil && fingerprint(layout) != i.Before {
		t.binding = i.After
	}
	if t.Intent = nil; layout == nil {
		t.binding = binding{}
	} else if layout.Identity != t.Identity {
		t.binding, t.Dropped = binding{Identity: layout.Identity}, false
	}
	p.claim(t)
	return layout, nil
}

// execute runs DDL, after which the table has another binding.
func (p *publication) execute(ctx context.Context, t *table, before *Layout, after binding, statements ...string) (err error) {
	run := func() error {
		return p.step(ctx, func() error { return p.limitLockWait(p.runDDL(ctx, statements)) })
	}
	switch {
	case len(statements) == 0:
	case p.dialect.TransactionalDDL:
		p.altered++
		err = run()
	default:
		t.Intent, p.dirty[t] = &intent{fingerprint(before), after}, true
		err = p.commitPartially(ctx, run)
	}
	if t.Intent, p.dirty[t] = nil, true; err == nil {
		t.binding = after
	}
	return err
}

func (p *publication) runDDL(ctx context.Context, statements []string) error {
	last := len(statements) - 1
	for _, sql := range slices.Concat(p.dialect.BeforeDDL, statements[:last]) {
		if err := p.session.Queue(ctx, sql); err != nil {
			return err
		}
	}
	return p.session.Run(ctx, statements[last])
}

// limitLockWait makes a lock timeout permanent once the other tables have waited long enough.
func (p *publication) limitLockWait(err error) error {
	switch {
	case !p.dialect.IsLockTimeout(err):
	case p.blocked.IsZero():
		p.blocked = time.Now()
	case time.Since(p.blocked) > p.cfg.MaxLockWait:
		return connector.Permanentf(err, "another transaction in the destination has blocked a schema change for %s; resync the table after it has ended", p.cfg.MaxLockWait)
	}
	return err
}

// policy returns the value of on_drop that applies to a table.
func (p *publication) policy(t *table) string {
	if p.cfg.OnDrop == mirror.DropDropped && !t.Owned && !p.cfg.Exclusive {
		return mirror.KeepDropped
	}
	return p.cfg.OnDrop
}

// define creates or alters a table.
func (p *publication) define(ctx context.Context, t *table, definition *mirror.Table) (created bool, _ error) {
	if other := p.namesake(t); other != "" {
		return false, tableError{connector.Permanentf(nil, "the destination truncates the name to that of table %s; rename or exclude one of them", other)}
	}
	layout, err := p.reconcile(ctx, t)
	if err != nil {
		return false, err
	}
	var types []string
	if err := p.step(ctx, func() (err error) {
		types, err = p.session.ColumnTypes(ctx, definition)
		return err
	}); err != nil {
		return false, err
	}
	if layout != nil {
		if replace := t.Dropped && (t.Owned || p.cfg.Exclusive); !replace {
			if replace, err = p.alter(ctx, t, layout, definition, types); !replace {
				return false, err
			}
		}
		if err := p.retire(ctx, t, layout); err != nil {
			return false, err
		}
	}
	return true, p.create(ctx, t, definition, types)
}

// namesake returns an existing table that the destination cannot distinguish from a new one.
func (p *publication) namesake(t *table) string {
	if p.dialect.StoredName == nil || t.Identity != "" {
		return ""
	}
	stored := p.dialect.StoredName(t.name)
	for name, other := range p.tables {
		if other != t && other.Identity != "" && p.dialect.StoredName(name) == stored {
			return name
		}
	}
	return ""
}

// alter alters a table, or reports that it must be replaced because its rows do not fit the new definition.
func (p *publication) alter(ctx context.Context, t *table, layout *Layout, definition *mirror.Table, types []string) (replace bool, _ error) {
	m := migration{dialect: p.dialect, policy: p.policy(t), exclusive: p.cfg.Exclusive, from: t.binding, layout: layout, to: definition, types: types}
	if err := m.plan(); err != nil {
		return false, err
	}
	truncatesKeptValues := len(definition.Key) == 0 && len(m.kept) > 0
	if t.Owned && truncatesKeptValues || m.addsKeyColumn && (t.Owned || p.cfg.Exclusive && m.managesKey()) {
		return true, nil
	}
	if err := m.checkPrecision(); err != nil {
		return false, err
	}
	after := binding{Identity: t.Identity, Owned: t.Owned, Columns: definition.Columns, Key: definition.Key, Kept: m.kept}
	err := p.execute(ctx, t, layout, after, p.session.AlterStatements(t.name, layout, &m.Alteration)...)
	return isTableError(err) && t.Owned && len(m.AddKey) > 0 && p.session.Refusal(err) != nil, err
}

func (p *publication) create(ctx context.Context, t *table, definition *mirror.Table, types []string) error {
	var elements []string
	for i, c := range definition.Columns {
		null := " NULL"
		if slices.Contains(definition.Key, c.Name) {
			null = " NOT NULL"
		}
		elements = append(elements, p.dialect.Quote(c.Name)+" "+types[i]+null)
	}
	if len(definition.Key) > 0 {
		elements = append(elements, "PRIMARY KEY ("+database.QuoteAll(definition.Key, p.dialect.Quote)+")")
	}
	t.Dropped = false
	after := binding{Identity: rand.Text(), Owned: true, Columns: definition.Columns, Key: definition.Key}
	err := p.execute(ctx, t, nil, after, fmt.Sprintf("CREATE TABLE %s (%s) %s", p.qualified(t.name), strings.Join(elements, ", "), p.session.TableOptions(after.Identity)))
	if err != nil || !p.dialect.TransactionalDDL {
		return err
	}
	layout, err := p.inspect(ctx, t.name)
	if layout != nil {
		t.Identity = layout.Identity
	}
	return err
}

// retire frees the name of a table.
func (p *publication) retire(ctx context.Context, t *table, layout *Layout) error {
	if p.policy(t) == mirror.DropDropped {
		return p.execute(ctx, t, layout, binding{}, "DROP TABLE "+p.qualified(t.name))
	}
	for n := 1; ; n++ {
		name := retiredName(t.name, n)
		if other, err := p.inspect(ctx, name); err != nil {
			return err
		} else if other == nil {
			return p.execute(ctx, t, layout, binding{}, p.session.RenameStatement(t.name, name))
		}
	}
}

// retiredName returns the nth name for a table or column that is kept.
func retiredName(name string, n int) string {
	const maxPrefix = 48 // names have at most 63 bytes
	return fmt.Sprintf("%s_dropped_%d", database.Short(name, maxPrefix), n)
}

func (p *publication) drop(ctx context.Context, t *table) error {
	if err := p.forgetKeys(ctx, t); err != nil {
		return err
	}
	layout, err := p.reconcile(ctx, t)
	if t.Dropped, t.Stopped, t.Warning, t.plan = true, "", "", nil; err != nil || layout == nil {
		return err
	}
	switch p.policy(t) {
	case mirror.StopDropped:
		return tableErrorf("the source table was dropped, and on_drop is 'stop'")
	case mirror.DropDropped:
		return p.retire(ctx, t, layout)
	}
	return nil
}
