package demo

import (
	"runtime/debug"
	"testing"
)

func TestSuggestedCommandsReuseTheBuild(t *testing.T) {
	for want, settings := range map[string][]debug.BuildSetting{
		"go run ./platform/cmd/weir": nil,
		"CGO_ENABLED=0 go run -tags light ./platform/cmd/weir": {
			{Key: "-compiler", Value: "gc"}, {Key: "-tags", Value: "light"}, {Key: "CGO_ENABLED", Value: "0"},
		},
	} {
		if got := goRunCommand(settings); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
