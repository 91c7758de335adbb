package hybrid

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/file"
)

func TestSafeguardsReachASourceUnlessItOverridesThem(t *testing.T) {
	v, err := sourceSpec.Read([]byte(`{"until":"2026-01-02T00:00:00Z","time":"at","files.path":"a","require_instants":true,"check_names":true,"files.check_names":"false"}`))
	if err != nil {
		t.Fatal(err)
	}
	if files, err := prefixedOptions(filesPrefix, file.Connector.Source.Spec, v); err != nil || !files.Flag("require_instants") || files.Flag("check_names") {
		t.Errorf("got %v and the error %v", files, err)
	}
}
