package nexmark

import (
	"context"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
)

func TestEveryQueryIsAPipeline(t *testing.T) {
	names := Names()
	if len(names) < 20 || names[0] != "q0" || names[2] != "q2" || names[len(names)-1] != "q23" {
		t.Fatalf("queries %v", names)
	}
	for _, name := range names {
		text, err := pipeline(name, &Options{Events: 777, State: "disk", Parallelism: 2})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		f, problems := frontend.Parse(nil, []byte(text)).Pipeline()
		if len(problems) > 0 {
			t.Errorf("%s: %v in\n%s", name, problems, text)
			continue
		}
		if f.Name.Value != name || f.Parallelism != 2 || f.State.Backend.Value != "disk" {
			t.Errorf("%s: a pipeline %+v", name, f)
		}
		for _, s := range f.Sources {
			if o := string(s.Options); s.Connector.Value == "nexmark" && !strings.Contains(o, `777`) {
				t.Errorf("%s reads %s of %s", name, o, s.Name.Value)
			}
		}
	}
	if _, err := pipeline("q10", &Options{}); err == nil || !strings.Contains(err.Error(), "available queries: q0, q1") {
		t.Errorf("q10: %v", err)
	}
}

func TestAQueryIsMeasured(t *testing.T) {
	var got []Result
	err := Run(context.Background(), Options{Queries: []string{"q2"}, Events: 50_000, State: "memory", Parallelism: 1, Tell: func(r Result) { got = append(got, r) }})
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != 1 || got[0].Query != "q2" || got[0].Events != 50_000 || got[0].Making <= 0 || got[0].CPU <= got[0].Making || got[0].Elapsed <= 0 || got[0].Checkpoints == 0 {
		t.Errorf("%+v", got)
	}
}
