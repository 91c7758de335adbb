package signin

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
)

var errSeal = errors.New("the value was modified or comes from another cluster")

// seal encrypts a value so that only a controller of this cluster can read or create it. A value that is sealed for one
// purpose is invalid for any other.
func (h *Handler) seal(purpose string, v any) (string, error) {
	box, err := h.box()
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	nonce := make([]byte, box.NonceSize())
	rand.Read(nonce) // never fails: the program ends if there is no randomness
	return base64.RawURLEncoding.EncodeToString(box.Seal(nonce, nonce, text, []byte(purpose))), nil
}

func (h *Handler) unseal(purpose, sealed string, v any) error {
	box, err := h.box()
	if err != nil {
		return err
	}
	b, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil || len(b) < box.NonceSize() {
		return errSeal
	}
	text, err := box.Open(nil, b[:box.NonceSize()], b[box.NonceSize():], []byte(purpose))
	if err != nil {
		return errSeal
	}
	return json.Unmarshal(text, v)
}

func (h *Handler) box() (cipher.AEAD, error) {
	key := sha256.Sum256([]byte("weir sign-in\x00" + h.d.Key()))
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}
