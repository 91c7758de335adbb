package catalog

import "slices"

// DeletePipeline removes a pipeline whose job is not running. Garbage collection then deletes its objects.
type DeletePipeline struct {
	At  int64  `json:"at"`
	UID string `json:"uid"`
	// Inserts identify what the pipeline has appended to its destinations, so that a statement does not repeat it by accident.
	Inserts []string `json:"inserts,omitempty" format:"48"`
}

func (c *DeletePipeline) apply(tx *txn) error {
	p, what, err := tx.need("delete pipeline", c.UID)
	if err != nil {
		return err
	}
	if p.Job.State.Active() {
		return refuse(ErrInUse, "%s: the pipeline's job is %s; stop the pipeline first", what, p.Job.State)
	}
	if next, ok := tx.Successor(p); ok {
		return refuse(ErrInUse, "%s: its replacement, pipeline %s, is running a backfill; delete the replacement first", what, next.Name)
	}
	if err := tx.goOn(what, p); err != nil {
		return err
	}
	tx.rememberInserts(p.Namespace, c.Inserts)
	tx.drop(p)
	tx.forget(p.UID)
	tx.result.UID = p.UID
	tx.result.Dropped = p.Job.kept()
	tx.deleted(KindPipeline, p.UID)
	return nil
}

// rememberInserts adds digests to Namespace.DroppedInserts.
func (tx *txn) rememberInserts(namespace string, inserts []string) {
	if n, ok := tx.namespaces.get(namespace); ok && len(inserts) > 0 {
		next := *n
		all := append(slices.DeleteFunc(slices.Clone(n.DroppedInserts), func(d string) bool { return slices.Contains(inserts, d) }), inserts...)
		next.DroppedInserts = all[max(0, len(all)-MaxDroppedInserts):]
		tx.namespaces = tx.namespaces.with(n.Name, &next)
		tx.changed(KindNamespace, n.Name)
	}
}
