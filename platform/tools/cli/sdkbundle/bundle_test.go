package sdkbundle

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli/sdkbundle/pack"
)

func TestTheArchivesHoldTheSDKsAsTheyAre(t *testing.T) {
	for _, lang := range pack.Languages {
		want, err := pack.Files("../../../..", lang)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Files(lang)
		if err != nil {
			t.Fatal(err)
		}
		fix := "update the patterns in sdk/sources.go"
		if lang == "go" {
			fix = "run: go generate ./platform/tools/cli/sdkbundle"
		}
		for name, data := range want {
			if !bytes.Equal(got[name], data) {
				t.Errorf("%s differs from sdk/%s; %s", name, lang, fix)
			}
		}
		if len(got) != len(want) {
			t.Errorf("%s has %d files, want %d; %s", lang, len(got), len(want), fix)
		}
	}
}

func TestAnUnknownLanguageIsRefused(t *testing.T) {
	if _, err := Files("cobol"); err == nil || err.Error() != `no SDK for language "cobol"; supported languages: go, c, python, typescript, rust, java` {
		t.Error(err)
	}
}
