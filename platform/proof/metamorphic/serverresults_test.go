package metamorphic

import (
	"encoding/json"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

// awaitResults waits until all results are right, and checks that they then stay right.
func (r *serverRun) awaitResults() (f *failure) {
	ev := r.c.Evaluator(time.Now(), functions())
	for deadline, matches := time.Now().Add(stallTimeout), 0; matches < 2; time.Sleep(100 * time.Millisecond) {
		if f = r.compare(ev); f == nil {
			matches++
		} else if matches = 0; time.Now().After(deadline) || r.isSettled() {
			return r.compare(ev)
		}
	}
	return nil
}

// isSettled reports whether all pipelines of the case have been asleep for a while.
func (r *serverRun) isSettled() bool {
	list, err := r.pipelines.ListPipelines(r.ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{}))
	for _, p := range list.Msg.GetPipelines() {
		if since := p.GetAsleepSince(); strings.HasPrefix(p.GetName(), string(r.names)) && (since == nil || time.Since(since.AsTime()) < 3*time.Second) {
			return false
		}
	}
	return err == nil
}

func (r *serverRun) compare(ev *model.Evaluator) *failure {
	for i, q := range r.queries {
		read := r.readTopic
		if q.Output == scenario.View {
			read = r.readView
		}
		changes, err := read(r.names.Output(i), q)
		if err != nil {
			return failf("unreadable result", "%v", err)
		}
		got, f := contents(q, changes)
		if f == nil && q.Specified(ev) {
			f = compareRows(r.names.Output(i), q.Relation.Types, got, q.Rows(ev))
		}
		if f != nil {
			return f
		}
	}
	return nil
}

func (r *serverRun) readView(name string, q scenario.Query) (changes []change, err error) {
	stream, err := r.sql.Run(r.ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: "SELECT * FROM " + name}))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	for stream.Receive() {
		for _, text := range stream.Msg().GetRows() {
			row, err := model.ParseJSON(q.Relation.Types, []byte(text))
			if err != nil {
				return nil, err
			}
			changes = append(changes, change{Row: row})
		}
	}
	return changes, stream.Err()
}

func (r *serverRun) readTopic(name string, q scenario.Query) (changes []change, err error) {
	stream, err := r.topics.Read(r.ctx, connect.NewRequest(&weirv1.ReadRequest{Topic: name, From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	latest := map[string]change{} // of an upsert sink, by record key
	for stream.Receive() {
		for _, record := range stream.Msg().GetRecords() {
			envelope := struct {
				Data json.RawMessage
				Op   string
			}{Data: record.GetValue()}
			if q.Output == scenario.ChangelogSink {
				envelope.Data = nil
				json.Unmarshal(record.GetValue(), &envelope)
			}
			if len(envelope.Data) == 0 {
				delete(latest, string(record.GetKey()))
				continue
			}
			row, err := model.ParseJSON(q.Relation.Types, envelope.Data)
			if err != nil {
				return nil, err
			}
			if c := (change{row, strings.HasPrefix(envelope.Op, "-")}); q.Output == scenario.UpsertSink {
				latest[string(record.GetKey())] = c
			} else {
				changes = append(changes, c)
			}
		}
	}
	for _, c := range latest {
		changes = append(changes, c)
	}
	return changes, stream.Err()
}
