package wasmhost

import (
	"encoding/binary"
	"testing"
)

// Journals and recordings depend on these sequences. The values are the test vectors of C2SP's ChaCha8Rand and of SplitMix64.
func TestStoredEntropyReplaysItsOwnBytes(t *testing.T) {
	for key, want := range map[string][2]uint64{
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ123456": {0xb773b6063d4616a5, 0x1160af22a66abc3c},
		"":                                 {0xe220a8397b1dcdaf, 0x6e789e6aa1b965f4},
	} {
		source := randomSource{entropy: StoredEntropy([]byte(key), 0)}
		for i := range want {
			var word [8]byte
			if source.read(word[:]); binary.LittleEndian.Uint64(word[:]) != want[i] {
				t.Errorf("key %q: word %d is %x, want %x", key, i, word, want[i])
			}
		}
	}
}

func TestRandomBytesDifferInEveryCallAndInEveryPackageInitialization(t *testing.T) {
	wasm, err := linkGoGuest("-X main.readsAtInit=yes")
	if err != nil {
		t.Fatal(err)
	}
	o, seen := opening(t, newHost(t, Options{}), wasm, "a", ""), map[string]bool{}
	for range 3 {
		in, handle := o.must(t)
		for _, command := range []uint32{15, 12, 12} {
			out, err := call(t.Context(), in, handle, text(command, 0, ""), CallOptions{})
			if err != nil || len(out) == 0 || seen[string(out)] {
				t.Fatalf("command %d returned %q and %v after %v", command, out, err, seen)
			}
			seen[string(out)] = true
		}
	}
}
