package mirrorsink

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

// Relaxer is a Catalog that can follow mirror.Rules.
type Relaxer interface {
	// RelaxStatements returns independent steps that make a table accept the same rows as its source. Each lists alternative
	// statements. dropped are the names of the constraints that the source no longer has. If commit is set, the steps take effect
	// only after a commit.
	RelaxStatements(ctx context.Context, table string, rules *mirror.Rules, dropped []string) (steps [][]string, commit bool, err error)
}

// sourceConstraints is the stored part of mirror.Rules. A renamed constraint keeps the name that it has in the destination.
type sourceConstraints struct {
	Origin string            `json:"origin"`
	Names  map[string]string `json:"names"`
}

func (c sourceConstraints) update(rules *mirror.Rules) (next sourceConstraints, dropped []string) {
	if next = (sourceConstraints{rules.Origin, maps.Clone(rules.Constraints)}); c.Origin != next.Origin {
		return next, nil
	}
	for signature, name := range c.Names {
		if _, exists := next.Names[signature]; exists {
			next.Names[signature] = name
		} else {
			dropped = append(dropped, name)
		}
	}
	slices.Sort(dropped)
	return next, dropped
}

// relax applies rules to a table that only the mirror writes. A rejected statement is skipped, because the table may accept
// all rows without it.
func (p *publication) relax(ctx context.Context, t *table, rules *mirror.Rules) error {
	relaxer, ok := p.session.(Relaxer)
	if !ok || !t.Owned && !p.cfg.Exclusive {
		return nil
	}
	next, dropped := t.Constraints.update(rules)
	if t.Constraints, p.dirty[t] = next, true; t.Owned && len(dropped)+len(rules.Labels) == 0 {
		return nil // it was created without constraints and partitions
	}
	steps, commit, err := relaxer.RelaxStatements(ctx, t.name, rules, dropped)
	applied := false
	for i := 0; err == nil && i < len(steps); i++ {
		for _, sql := range steps[i] {
			if err = p.execute(ctx, t, nil, t.binding, sql); !isTableError(err) || p.dialect.IsLockTimeout(err) {
				t.plan, applied = nil, true
				break
			}
			p.cfg.Server.Log.Warn("the mirror cannot apply a schema change", "table", t.name, "statement", sql, "error", err)
			err = nil
		}
	}
	if err != nil || !commit || !applied {
		return err
	}
	return p.commitPartially(ctx, func() error { return nil })
}
