package deploy

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// sameComputation reports whether the plan runs the same code and operators as its pipeline, and has the same results.
func (c *comparison) sameComputation() bool {
	continues := !slices.ContainsFunc(c.outcomes, func(o outcome) bool {
		return o.fate != continued || o.startsEmpty || c.watermarkChanges(o.result) || o.changesServer()
	})
	return slices.Equal(c.old.Current.Modules, c.modules) && (c.final.digest == c.old.Current.Graph || continues && len(graphLines(c.oldGraph, c.Graph)) == 0)
}

// sameSettings reports whether the catalog would record the same settings for the plan as for its pipeline.
func (c *comparison) sameSettings() bool {
	settings := func(r catalog.Revision) catalog.Revision {
		return catalog.Revision{
			IntervalMs: r.IntervalMs, PauseMs: r.PauseMs, TimeoutMs: r.TimeoutMs, Retain: r.Retain, MaxRestart: r.MaxRestart, SleepMs: r.SleepMs,
			Freshness: r.Freshness, SavepointIntervalMs: r.SavepointIntervalMs, SavepointRetentionMs: r.SavepointRetentionMs,
		}
	}
	return reflect.DeepEqual(settings(c.settings()), settings(c.old.Current)) && whoseWidth(c.load()) == whoseWidth(c.old.Current.Load)
}

// changedTopics returns the append-only topic sinks whose records the plan would compute differently.
func (c *comparison) changedTopics() (sinks []outcome) {
	for _, o := range c.outcomes {
		if o.topic() != "" && !o.maintained && (o.fate == changed || o.fate == narrowed) && c.continuesState() {
			sinks = append(sinks, o)
		}
	}
	return sinks
}

// staleTopics describes the readers of the changed topics, whose results an update in place does not correct.
func (d *Draft) staleTopics(ctx context.Context, c *comparison) (losses []string, _ error) {
	for _, o := range c.changedTopics() {
		namespace, name, _ := strings.Cut(o.topic(), "/")
		users, err := d.Users(ctx, namespace, name)
		if err != nil {
			return nil, err
		}
		for _, reader := range users.Readers {
			losses = append(losses, fmt.Sprintf("topic %s keeps the records of the previous query, and so do the results of pipeline %s", name, reader))
		}
	}
	return losses, nil
}
