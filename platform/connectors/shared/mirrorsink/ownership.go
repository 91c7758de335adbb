package mirrorsink

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

const foreignTable = "another pipeline has mirrored this table; choose another schema, or delete that pipeline, set 'exclusive' = 'true' and resync the table"

// admit reports whether an event may be applied to a table. The table of another writer is taken over only at a Mark, and only
// if it no longer exists or the destination is exclusive. A rejection has a row of its own, which leaves that writer's intact.
func (p *publication) admit(ctx context.Context, t *table, action mirror.Action) (bool, error) {
	if t.Writer == "" || t.Writer == p.writer {
		return true, nil
	}
	admitted := action == mirror.Mark && p.cfg.Exclusive
	if action == mirror.Mark && !admitted {
		layout, err := p.inspect(ctx, t.name)
		if err != nil && !isTableError(err) {
			return false, err
		}
		admitted = err == nil && layout == nil
	}
	name, reason := fmt.Sprintf("%s%.16x", reservedPrefix, sha256.Sum256([]byte(p.writer+"/"+t.name))), foreignTable
	if admitted || action == mirror.Drop {
		reason = ""
	}
	rejection := cmp.Or(p.tables[name], &table{name: name, tableState: tableState{Writer: p.writer, Rejects: t.name}})
	if rejection.Stopped != reason {
		rejection.Stopped, p.tables[name], p.dirty[rejection] = reason, rejection, true
	}
	return admitted, nil
}
