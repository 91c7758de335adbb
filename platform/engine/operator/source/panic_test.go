package source

import (
	"context"
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
)

// buggySource has readers that panic, as a decoder with a bug does.
type buggySource struct{ *script }

func (s buggySource) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := s.script.Open(ctx, split, after)
	return buggyReader{r}, err
}

type buggyReader struct{ connector.Reader }

func (buggyReader) Next(context.Context) (connector.Fetch, error) { panic("a bug in the decoder") }

func TestAPanicInAReaderFailsOnlyItsTask(t *testing.T) {
	r := &rig{t: t, source: newScript(1)}
	r.open(buggySource{r.source}, `{}`, nil)
	more, err := r.op.Poll()
	for ; err == nil; more, err = r.op.Poll() {
		if !more {
			<-r.woken
		}
	}
	if bug, ok := errors.AsType[*panics.Error](err); !ok || bug.Value != "a bug in the decoder" {
		t.Fatalf("got %v, want the panic", err)
	}
}
