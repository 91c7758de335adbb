//go:build !light

package all

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/heavy"
)

func init() { Include(heavy.Connectors) }

// A light build reports each connector that it lacks as omitted, not as unknown.
func TestALightBuildReportsOmittedConnectors(t *testing.T) {
	light, err := os.ReadFile("light.go")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("kafkaName:", strconv.Quote(kafkaName)+":", "icebergName:", strconv.Quote(icebergName)+":").Replace(string(light))
	for _, c := range heavy.Connectors {
		for _, name := range slices.Concat([]string{c.Name}, c.Also) {
			if !strings.Contains(text, strconv.Quote(name)+": true") {
				t.Errorf("light.go does not name %s", name)
			}
		}
	}
}
