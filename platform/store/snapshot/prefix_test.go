package snapshot

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestObjectPrefixesEqualTheirFormatString(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		pipeline, checkpoint, attempt := strings.Repeat("p", random.IntN(2*nameBytes)), random.Uint64()>>random.IntN(65), random.Uint64()>>random.IntN(65)
		if got, want := checkpointPrefix(pipeline, checkpoint, attempt), fmt.Sprintf("%s/%020d/%010d/", pipeline, checkpoint, attempt); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
