package wasmhost

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
)

// EntropyBytes is the size of a key from NewEntropy.
const EntropyBytes = 32

// Entropy determines the random bytes of a call, so that a repetition of the call reads the same ones. If it is empty, they
// come from the operating system.
type Entropy []byte

// NewEntropy returns a random key for a cryptographic generator, ChaCha8.
func NewEntropy() Entropy {
	key := make(Entropy, EntropyBytes)
	_, _ = cryptorand.Read(key) // never fails
	return key
}

// StoredEntropy returns the entropy of a journal or a recording. One without a key was written with SplitMix64 over its seed,
// which is predictable.
func StoredEntropy(key []byte, seed uint64) Entropy {
	if len(key) == EntropyBytes {
		return key
	}
	return binary.LittleEndian.AppendUint64(nil, seed)
}

// randomSource generates the random bytes of one call.
type randomSource struct {
	entropy Entropy
	chaCha  *rand.ChaCha8 // created by the first read
	words   uint64        // that SplitMix64 has returned
}

func (s *randomSource) read(b []byte) {
	switch len(s.entropy) {
	case EntropyBytes:
		if s.chaCha == nil {
			s.chaCha = rand.NewChaCha8([EntropyBytes]byte(s.entropy))
		}
		_, _ = s.chaCha.Read(b) // never fails
	case 8:
		for len(b) > 0 {
			s.words++
			z := binary.LittleEndian.Uint64(s.entropy) + s.words*0x9e3779b97f4a7c15
			z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
			z = (z ^ z>>27) * 0x94d049bb133111eb
			var word [8]byte
			binary.LittleEndian.PutUint64(word[:], z^z>>31)
			b = b[copy(b, word[:]):]
		}
	default:
		_, _ = cryptorand.Read(b) // never fails
	}
}

func randomGet(c *guestCall) {
	ptr, n := c.u32(0), c.u32(1)
	if n > maxWasiBytes {
		c.result(wasiInval)
		return
	}
	if in := c.in; in.seedsGoRuntime {
		// The order of maps must be the same in every instance, because a module can declare its functions from one.
		in.seedsGoRuntime = false
		(&randomSource{entropy: StoredEntropy(nil, 0)}).read(c.bytes(ptr, n))
	} else {
		in.observed.entropy = true
		in.random.read(c.bytes(ptr, n))
	}
	c.result(wasiOK)
}
