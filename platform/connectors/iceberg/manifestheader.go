package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/avro"
)

const (
	avroMagic     = "Obj\x01"
	avroSchemaKey = "avro.schema"
)

var avroMetadata = avro.MustParse(`{"type":"map","values":"bytes"}`)

// manifestHeader is the header of a manifest's Avro file:
//
//	magic | metadata, including the schema of the entries | sync marker and data blocks
type manifestHeader struct {
	metadata  map[string][]byte
	entry     map[string]any // the schema of an entry
	partition map[string]any // the schema of the partition tuple, which is part of entry
	body      []byte
}

func parseManifestHeader(file []byte) (h manifestHeader, err error) {
	rest, ok := bytes.CutPrefix(file, []byte(avroMagic))
	if !ok {
		return h, errors.New("not an Avro file")
	}
	if h.body, err = avroMetadata.Decode(rest, &h.metadata); err != nil {
		return h, err
	}
	if err := json.Unmarshal(h.metadata[avroSchemaKey], &h.entry); err != nil {
		return h, err
	}
	if h.partition = avroRecord(avroRecord(h.entry, "data_file"), "partition"); h.partition == nil {
		return h, errors.New("the Avro schema has no partition tuple")
	}
	return h, nil
}

func avroFields(record map[string]any) []any {
	fields, _ := record["fields"].([]any)
	return fields
}

// avroRecord returns the schema of the record in a field of parent, or nil.
func avroRecord(parent map[string]any, name string) map[string]any {
	for _, f := range avroFields(parent) {
		if field, _ := f.(map[string]any); field["name"] == name {
			record, _ := field["type"].(map[string]any)
			return record
		}
	}
	return nil
}

// defineFixedTypes gives each decimal, UUID and fixed partition field a complete type definition with a unique name,
// and reports whether there are such fields. Neither iceberg-go nor PyIceberg resolves a reference to an earlier
// definition, and PyIceberg requires the scale of a decimal even if it is zero.
func (h *manifestHeader) defineFixedTypes() bool {
	defined := map[string]map[string]any{}
	define := func(t any, position int) any {
		fixed, _ := t.(map[string]any)
		if reference, ok := t.(string); ok {
			fixed = defined[reference]
		}
		if fixed["type"] != "fixed" {
			return t
		}
		defined[fmt.Sprint(fixed["name"])] = fixed
		fixed = maps.Clone(fixed)
		fixed["name"] = fmt.Sprintf("partition_fixed_%d", position)
		if fixed["logicalType"] == decimalType && fixed["scale"] == nil {
			fixed["scale"] = 0
		}
		return fixed
	}
	for i, f := range avroFields(h.partition) {
		field, _ := f.(map[string]any)
		if union, ok := field["type"].([]any); ok {
			for k := range union {
				union[k] = define(union[k], i)
			}
		} else if field != nil {
			field["type"] = define(field["type"], i)
		}
	}
	return len(defined) > 0
}

// withFixedTypesDefined returns a manifest file to whose header defineFixedTypes has been applied.
func withFixedTypesDefined(file []byte) ([]byte, error) {
	h, err := parseManifestHeader(file)
	if err != nil || !h.defineFixedTypes() {
		return file, err
	}
	if h.metadata[avroSchemaKey], err = json.Marshal(h.entry); err != nil {
		return nil, err
	}
	metadata, err := avroMetadata.Encode(h.metadata)
	return slices.Concat([]byte(avroMagic), metadata, h.body), err
}
