package query

import "github.com/weirstream/weir/platform/plan/planversion"

// PlanVersion implements sqlfile.VersionedCatalog. Only the catalog's level proves that the worker that receives the
// query supports its plan.
func (t *tables) PlanVersion() planversion.Version {
	if t.pipelines == nil {
		return planversion.Latest
	}
	return planversion.Default(t.pipelines.Catalog().Settings.Level)
}
