// Package all is the table of native operators: those that need nothing of a
// server, so that every place that runs pipelines has them. It must not know
// sources, sinks or functions of modules.
package all

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregate"
	"github.com/weirstream/weir/platform/engine/operator/calc"
	"github.com/weirstream/weir/platform/engine/operator/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/fetch"
	"github.com/weirstream/weir/platform/engine/operator/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/ingress"
	"github.com/weirstream/weir/platform/engine/operator/join"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/native"
	"github.com/weirstream/weir/platform/engine/operator/outbox"
	"github.com/weirstream/weir/platform/engine/operator/over"
	"github.com/weirstream/weir/platform/engine/operator/parked"
	"github.com/weirstream/weir/platform/engine/operator/project"
	"github.com/weirstream/weir/platform/engine/operator/rank"
	"github.com/weirstream/weir/platform/engine/operator/remote"
	"github.com/weirstream/weir/platform/engine/operator/repeat"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/union"
	"github.com/weirstream/weir/platform/engine/operator/unnest"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
)

// Native is a native operator: how it is planned and how it is made.
type Native struct {
	Plan func(config json.RawMessage, inputs []native.Input, key []string) (native.Plan, error)
	New  func() operator.Operator
}

// Natives has every native operator by its kind. It must not be changed.
var Natives = map[string]Native{
	aggregate.Kind: {aggregate.Plan, func() operator.Operator { return aggregate.New() }},
	join.Kind:      {join.Plan, func() operator.Operator { return join.New() }},
	project.Kind:   {project.Plan, func() operator.Operator { return project.New() }},
}

// Relational has the operators that SQL is planned to, by their kinds. It must not be changed.
var Relational = map[string]Native{
	lookupjoin.Kind:         {lookupjoin.Plan, func() operator.Operator { return lookupjoin.New(lookupjoin.Deps{}) }}, // whoever runs it says whom it asks
	calc.Kind:               {calc.Plan, func() operator.Operator { return calc.New() }},
	equijoin.Kind:           {equijoin.Plan, func() operator.Operator { return equijoin.New() }},
	equijoin.IntervalKind:   {equijoin.PlanInterval, func() operator.Operator { return equijoin.NewInterval() }},
	groupagg.Kind:           {groupagg.Plan, func() operator.Operator { return groupagg.New() }},
	rank.Kind:               {rank.Plan, func() operator.Operator { return rank.New() }},
	sessionagg.Kind:         {sessionagg.Plan, func() operator.Operator { return sessionagg.New() }},
	externalsort.Kind:       {externalsort.Plan, func() operator.Operator { return externalsort.New() }},
	match.Kind:              {match.Plan, func() operator.Operator { return match.New() }},
	changelognormalize.Kind: {changelognormalize.Plan, func() operator.Operator { return changelognormalize.New() }},
	over.Kind:               {over.Plan, func() operator.Operator { return over.New() }},
	repeat.Kind:             {repeat.Plan, func() operator.Operator { return repeat.New() }},
	unnest.Kind:             {unnest.Plan, func() operator.Operator { return unnest.New() }},
	boundedtable.Kind:       {boundedtable.Plan, func() operator.Operator { return boundedtable.New() }},
	temporal.Kind:           {temporal.Plan, func() operator.Operator { return temporal.New() }},
	view.Kind:               {view.Plan, func() operator.Operator { return view.New() }},
	union.Kind:              {union.Plan, func() operator.Operator { return union.New() }},
	windowagg.Kind:          {windowagg.Plan, func() operator.Operator { return windowagg.New() }},
	assigner.Kind:           {assigner.Plan, func() operator.Operator { return assigner.New() }},
}

// Later tells whether workers of commit a1daa13 do not know a kind.
func Later(kind string) bool {
	_, ok := Relational[kind]
	return ok
}

// New makes a native operator; false if there is none of the kind.
func New(kind string) (operator.Operator, bool) {
	for _, table := range []map[string]Native{Natives, Relational} {
		if n, ok := table[kind]; ok {
			return n.New(), true
		}
	}
	if placed, ok := Placed[kind]; ok {
		return placed(), true
	}
	return nil, false
}

// Placed has the operators that no pipeline file names: the planner places them
// by itself. It must not be changed.
var Placed = map[string]func() operator.Operator{
	dispatch.Kind: func() operator.Operator { return dispatch.New() },
	fetch.Kind:    func() operator.Operator { return fetch.New() },
	ingress.Kind:  func() operator.Operator { return ingress.New() },
	outbox.Kind:   func() operator.Operator { return outbox.New() },
	parked.Kind:   func() operator.Operator { return parked.New() },
	remote.Kind:   func() operator.Operator { return remote.New(udf.Deps{}) },
}
