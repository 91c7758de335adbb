package changelognormalize

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

func TestToastPlaceholderKeepsThePreviousValue(t *testing.T) {
	s := spec
	s.DeadLetters = true
	s.Inputs = []native.Input{{Schema: schema.MustParse("city:utf8,people:int64,history:utf8?,photo:binary?"), Changelog: true}}
	r := operatortest.Open(t, s, operatortest.KeepRows)
	defer r.Close()
	upsert := func(values ...any) operatortest.Row { return operatortest.Of(0, values...).As(batch.UpdateAfter) }
	r.Process(0,
		upsert("Oslo", int64(1), "long", "large"),
		upsert("Oslo", int64(2), changerow.Placeholder, changerow.Placeholder),
		upsert("Oslo", int64(3), "longer", changerow.Placeholder),
		upsert("Bergen", int64(4), changerow.Placeholder, nil))
	operatortest.SameTexts(t, "table", operatortest.Materialise(t, r.Rows), []string{upsert("Oslo", int64(3), "longer", "large").Text()})
	if len(r.Refused) != 1 || !strings.HasPrefix(r.Refused[0], `Bergen: column "history"`) {
		t.Errorf("dead letters: %q, want one for Bergen", r.Refused)
	}
}
