package cli

import (
	"context"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/record/connector"
)

// someConnectors are the connectors that the transcripts show.
var someConnectors = []connector.Connector{
	{Name: "queue", Doc: "Queues of somebody's.", Also: []string{"mq"}, Lookup: &connector.LookupKind{}, Source: &connector.SourceKind{Spec: connector.Spec{Kind: "queue source", Doc: "Reads a queue.", Fields: []connector.Field{
		{Name: "queue", Type: connector.Text, Required: true, Doc: "Which one."},
		{Name: "start", Also: []string{"scan.startup.mode"}, Type: connector.Text, Default: "earliest", Doc: "Where to begin.", Choices: []connector.Choice{{Name: "earliest", Doc: "at the first record"}, {Name: "latest"}}},
	}}}},
	{Name: "hole", Doc: "Takes everything.", Sink: &connector.SinkKind{Spec: connector.Spec{Kind: "hole sink", Doc: "Keeps nothing."}}},
}

// fakeConnectors implements ConnectorService.
type fakeConnectors struct {
	weirv1connect.UnimplementedConnectorServiceHandler
}

func (fakeConnectors) TryConnectors(_ context.Context, r *connect.Request[weirv1.TryConnectorsRequest]) (*connect.Response[weirv1.TryConnectorsResponse], error) {
	if strings.Contains(r.Msg.GetFile(), "sorces") {
		return connect.NewResponse(&weirv1.TryConnectorsResponse{Problems: []*weirv1.Problem{{Message: `unknown field "sorces"`, Line: 2, Column: 1}}}), nil
	}
	return connect.NewResponse(&weirv1.TryConnectorsResponse{Trials: []*weirv1.ConnectorTrial{
		{Operator: "clicks", Role: "source", Connector: "queue", Target: "clicks", Result: "a record was read", Rows: []string{`{"city":"Oslo"}`}},
		{Operator: "sink.out", Role: "sink", Connector: "hole", Problem: "nobody is let in", Hint: "look at the password"},
	}}), nil
}
