package query

import (
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/budget"
)

// request is a query to plan.
type request struct {
	*weirv1.RunQueryRequest
	// script is the query as the client has sent it. It is nil until Sql is parsed, which planning does at the latest. A
	// statement in PostgreSQL's dialect has a script, but no Sql.
	script   *frontend.Script
	supplied map[string]*Supplied // see Statement.Tables
}

// parse returns the script with the given meter. Only the first call parses it.
func (r *request) parse(meter *budget.Meter) *frontend.Script {
	if r.script == nil {
		r.script = frontend.ParseSQL(meter, r.GetSql())
	}
	return r.script.WithMeter(meter)
}
