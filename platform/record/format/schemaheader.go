package format

import (
	"encoding/binary"
	"fmt"
)

// The headers in which Confluent's serializers can identify a schema, instead of a prefix of the key or value. They contain
//
//	| 0 | ID (4) | Protobuf message indexes |   or   | 1 | GUID (16) | Protobuf message indexes |
const (
	KeySchemaHeader   = "__key_schema_id"
	ValueSchemaHeader = "__value_schema_id"
)

// GUIDResolver is a Schemas that also finds schemas by their GUIDs.
type GUIDResolver interface {
	// Resolve returns an ID for Find, which is valid only for this resolver. Its errors are those of Find.
	Resolve(guid [16]byte) (int32, error)
}

// Reframer converts records whose schema is identified by a header to the form with a prefix.
type Reframer struct {
	Schemas Schemas
	Key     bool // see Options.RecordKey
	buf     []byte
}

// Framed returns a record's value with its prefix. The result is valid until the next call.
func (f *Reframer) Framed(rec *Record) ([]byte, error) {
	name := ValueSchemaHeader
	if f.Key {
		name = KeySchemaHeader
	}
	header := rec.Headers[name]
	resolver, resolves := f.Schemas.(GUIDResolver)
	switch {
	case len(header) == 0:
		return rec.Value, nil
	case header[0] == 0 && len(header) >= 5:
		f.buf = append(f.buf[:0], header...)
	case header[0] == 1 && len(header) >= 17 && resolves:
		id, err := resolver.Resolve([16]byte(header[1:]))
		if err != nil {
			return nil, err
		}
		f.buf = append(binary.BigEndian.AppendUint32(append(f.buf[:0], 0), uint32(id)), header[17:]...)
	default:
		return nil, &Error{Reason: fmt.Sprintf("the header %s identifies no schema in the schema registry", name)}
	}
	f.buf = append(f.buf, rec.Value...)
	return f.buf, nil
}
