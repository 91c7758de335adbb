package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
)

// removeEmptyInputs removes the inputs of a union that a filter has made empty. It applies only in batch
// mode, because an empty stream still contributes its watermark.
func removeEmptyInputs(o *Optimizer, root *query.Relation) *query.Relation {
	if !o.Batch {
		return root
	}
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		u, ok := r.Op.(*query.Union)
		if !ok {
			return r
		}
		inputs := slices.DeleteFunc(slices.Clone(u.In), isEmpty)
		if len(inputs) == 0 {
			inputs = u.In[:1]
		}
		return r.WithInputs(inputs...)
	})
}

func isEmpty(r *query.Relation) bool {
	switch op := r.Op.(type) {
	case *query.Calc:
		return isFalse(op.Where) || isEmpty(op.In)
	case *query.Group:
		return len(op.Keys) > 0 && isEmpty(op.In)
	case *query.Join:
		return !op.Preserves(1) && isEmpty(op.Left) || !op.Preserves(0) && isEmpty(op.Right)
	case *query.Union:
		return len(op.In) == 1 && isEmpty(op.In[0])
	}
	return false
}
