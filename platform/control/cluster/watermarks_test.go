package cluster

import (
	"slices"
	"testing"
)

func TestAWorkerReceivesTheMergedProgressOfTheOthers(t *testing.T) {
	d := NewDesk(DeskOptions{})
	id, restarted := SourceID{UID: "u", Attempt: 1, Operator: "in"}, SourceID{UID: "u", Attempt: 2, Operator: "in"}
	if got := d.exchange(1, []SourceProgress{{SourceID: id, Watermark: -7, Stored: 1, Records: 2}}); got != nil {
		t.Errorf("the first worker received %+v", got)
	}
	d.exchange(2, []SourceProgress{{SourceID: id, Watermark: -5, Stored: 3, Records: 4}})
	d.exchange(4, []SourceProgress{{SourceID: restarted, Watermark: 100, Records: 100}})
	reply := Reply{Sources: d.exchange(3, []SourceProgress{{SourceID: id, Watermark: 9, Stored: 5, Records: 8}})}
	want := []SourceProgress{{SourceID: id, Watermark: -5, Stored: 3, Records: 6, Workers: 2}}
	if got := sourcesOf(ReplyMessage(reply).GetSources()); !slices.Equal(got, want) {
		t.Errorf("received %+v, want %+v", got, want)
	}
	if d.exchange(1, nil); len(d.sources) != 3 {
		t.Errorf("the progress of %d workers is stored, want 3", len(d.sources))
	}
}
