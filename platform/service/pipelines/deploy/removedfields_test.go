package deploy

import (
	"testing"

	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestARemovedFieldIsLostState(t *testing.T) {
	stored := "1:count:int64,2:last:struct<at:int64,tags:list<struct<a:utf8,b:utf8>>>,3:total:int64"
	for _, edit := range []struct {
		fields string
		lost   bool
	}{
		{"1:total:int64,2:count:int64,3:last:struct<at:int64,tags:list<struct<a:utf8,b:utf8>>>,4:added:bool", false},
		{"1:count:int64,2:last:struct<at:int64,tags:list<struct<a:utf8,b:utf8>>>,3:added:bool", true},
		{"1:added:bool,2:count:int64,3:last:struct<at:int64,tags:list<struct<a:utf8,b:utf8>>>", false},
		{"1:added:bool,2:count:int64,3:last:struct<at:int64,tags:list<struct<a:utf8>>>", true},
	} {
		was, err := row.Parse(stored)
		if err != nil {
			t.Fatal(err)
		}
		now, err := row.Parse(edit.fields)
		if err == nil {
			now, err = row.Adopt(was, now, []int{1, 2, 3, 4})
		}
		if err != nil {
			t.Fatal(err)
		}
		var p plan
		p.noteRemovedFields(&jobgraph.Operator{State: []jobgraph.State{{Name: "s", Value: stored}}}, &jobgraph.State{Name: "s", Value: now.String()})
		if stored = now.String(); (p.lostState != nil) != edit.lost {
			t.Errorf("%s loses %v", edit.fields, p.lostState)
		}
	}
}
