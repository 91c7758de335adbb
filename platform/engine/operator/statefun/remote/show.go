package remote

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/record/statefun/wire"
)

// PlaceOf is where an operator's configuration has the functions of a type, or of a
// pattern as it stands there: the URL of their server, or their module by its digest.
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

// IsPart says that an entry of ValuesState is a part of a large value, which stands
// under its state's name.
func IsPart(key []byte) bool { return isPart(key) }

// Waiting is a message in a mailbox.
type Waiting struct {
	Number   uint64            // rises
	Caller   functions.Address // empty: it came from outside
	Typename string
	Value    []byte // nil: it has none
}

// ShowMail reads an entry of MailState.
func ShowMail(key, stored []byte) (Waiting, error) {
	var m mail
	if err := m.read(stored); err != nil || len(key) != 8 {
		return Waiting{}, ErrDamaged
	}
	return Waiting{number(key), functions.Address{Type: string(m.callerType), ID: string(m.callerID)}, string(m.typename), m.value}, nil
}

// ShowValue is a state's value as JSON: that of a type of StateFun's own as it is,
// any other with its type name and its bytes, or their number if they are many.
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
