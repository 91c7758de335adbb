package scalar

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

func TestAKeyHasNoNegativeZero(t *testing.T) {
	for want, x := range map[string]float64{"0": math.Copysign(0, -1), "-0.5": -0.5} {
		c := frame.Column{Type: &schema.Type{Kind: schema.Float64}, Length: 1, Values: binary.LittleEndian.AppendUint64(nil, math.Float64bits(x))}
		if got := string(AppendKeyText(nil, &c, 0)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
