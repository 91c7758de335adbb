package elastic

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestNonFiniteValuesAndRolloversAreRejected(t *testing.T) {
	s, rows := elastictest.Shared(t), schema.MustParse("n:int64,f:float64?,l:list<float32?>?")
	s.Ask(t, "PUT", "/rolling-000001", `{"aliases":{"rolling":{"is_write_index":true}}}`)
	sink := sinkOf(t, nil, s.URL(), `"index":"rolling","key":"n","reject_non_finite":true,"single_index":true`, rows, connector.ExactlyOnce)
	b := databasetest.Made(t, rows, `{"n":1,"f":"NaN"}`, `{"n":2,"l":[1,null]}`, `{"n":3,"f":1,"l":[1,"-Infinity"]}`)
	if refused := databasetest.Put(t, sink, 1, b); len(refused) != 2 {
		t.Errorf("got the dead letters %q, want 2", refused)
	}
	if got := s.Documents(t, "rolling", "n"); len(got) != 1 || !strings.Contains(got[0], `"n":2`) {
		t.Errorf("got the documents %q, want only row 2", got)
	}
	s.Ask(t, "POST", "/rolling/_rollover", "{}")
	statements, err := (&link{cfg: sink.(*Sink).cfg}).Plan(t.Context(), rows)
	if err != nil {
		t.Fatal(err)
	}
	databasetest.Permanent(t, statements.Write(t.Context(), databasetest.Made(t, rows, `{"n":2}`), []int32{0}), "has 2 indexes")
}
