package remote

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/record/functions"
)

// PlaceOf returns where an operator's configuration runs the functions of a type, or of a pattern as it is configured:
// the URL of their server, or the digest of their module.
func PlaceOf(config []byte, typ string) string {
	var c Config
	if json.Unmarshal(config, &c) != nil {
		return ""
	}
	for _, exact := range []bool{true, false} {
		for _, p := range c.places() {
			if len(p.Types) > 0 && !slices.Contains(p.Types, typ) && (exact || !functions.Covers(p.Types, typ)) {
				continue
			}
			if p.Module.Module != "" {
				return "module " + p.Module.Module
			}
			if p.Endpoint.Named != nil {
				return p.Endpoint.Named.URL()
			}
			return p.Endpoint.URL
		}
	}
	return ""
}

// IsPart reports whether an entry of ValuesState is a part of a large value. The value itself is stored under its
// state's name.
func IsPart(key []byte) bool { return isPart(key) }

// Waiting is a message in a mailbox.
type Waiting struct {
	Number   uint64            // increases with each message
	Caller   functions.Address // empty for an external message
	Typename string
	Value    []byte // nil if the message has no value
}

// ShowMail decodes an entry of MailState.
func ShowMail(key, stored []byte) (Waiting, error) {
	var m mail
	if err := m.read(stored); err != nil || len(key) != 8 {
		return Waiting{}, ErrDamaged
	}
	return Waiting{number(key), functions.Address{Type: string(m.callerType), ID: string(m.callerID)}, string(m.typename), m.value}, nil
}

// ShowValue returns a state's value as JSON. A value of a built-in StateFun type is shown directly. Any other value is
// shown as its type name and its bytes, or only its size if it is large.
func ShowValue(stored []byte) (string, error) {
	v, err := readValue(stored)
	if err != nil {
		return "", err
	}
	if v.parts > 0 {
		b, err := json.Marshal(struct {
			Typename string `json:"typename"`
			Bytes    int    `json:"bytes"`
		}{string(v.Typename), v.parts})
		return string(b), err
	}
	if plain, ok := wire.Plain(string(v.Typename), v.Value); ok {
		b, err := json.Marshal(plain)
		return string(b), err
	}
	b, err := json.Marshal(struct {
		Typename string `json:"typename"`
		Value    []byte `json:"value"`
	}{string(v.Typename), v.Value})
	return string(b), err
}
