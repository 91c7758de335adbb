package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// The marks in the error messages that reject an upsert.
const (
	collisionMark = "weir_key_collision" // the table has the key in another spelling
	spellingMark  = "weir_key_spelling"  // encloses the name of a column that would change the spelling
)

// valueMark is the placeholder for the text of a key in keySpellings.changed.
const valueMark = "\x00"

// keySpellings contains the SQL that keeps the spellings of a key from sharing a row. Its maps are by column.
type keySpellings struct {
	rows *schema.Schema
	// changed has the condition that the column would return another text; see database.MisspelledKey.
	changed map[string]string
	// loose is set if equal values of the column can have different texts, as in citext or numeric.
	loose map[string]bool
}

func newKeySpellings(l *link, rows *schema.Schema, key []string) keySpellings {
	s := keySpellings{rows: rows, changed: map[string]string{}, loose: map[string]bool{}}
	for _, c := range l.table.columns {
		if at := rows.Index(c.name); at >= 0 && slices.Contains(key, c.name) {
			if l.cfg.ExactKeys {
				s.changed[c.name] = c.changesSpelling(&rows.Fields[at].Type, slices.Contains(l.cfg.PaddedColumns, c.name))
			}
			s.loose[c.name] = c.looseEquality || s.changed[c.name] != "" && !c.hasOneTextPerValue()
		}
	}
	return s
}

// changesSpelling returns the entry of keySpellings.changed for an input type. It is empty if no value can change.
func (c *column) changesSpelling(t *schema.Type, padded bool) string {
	element := t
	for element.Kind == schema.List {
		element = element.Elem
	}
	value := valueMark + "::" + c.keyType()
	switch k := cmp.Or(c.kind.elem, c.kind); {
	case element.Kind != schema.Utf8 && (element.Kind != schema.Binary || k.category != 'S'), padded && k.category == 'S':
		return ""
	case t.Kind == schema.List && c.kind.elem != nil:
		return fmt.Sprintf("(ARRAY(SELECT concat(e) FROM unnest(%s) AS e) <> ARRAY(SELECT concat(e) FROM unnest(%s::text[]) AS e))", value, valueMark)
	case c.kind.oid == bpcharOID:
		value = "rtrim(" + valueMark + ")"
	case c.kind.oid == varcharOID:
		value = c.withoutExcessSpaces(valueMark)
	case t.Kind == schema.List, c.kind.name == "text", c.kind.name == "citext", c.kind.category == 'E':
		return ""
	}
	return fmt.Sprintf("(concat(%s) <> %s)", value, valueMark) // unlike a cast, concat returns the text that a source reads
}

// hasOneTextPerValue reports whether the column's type is known to print equal values alike.
func (c *column) hasOneTextPerValue() bool {
	k := cmp.Or(c.kind.elem, c.kind)
	return strings.IndexByte("BDEIS", k.category) >= 0 || k.oid == uuidOID || k.oid == byteaOID || inferredKinds[k.oid].Integer() || k.oid == numericOID && !c.anyScale
}

// check returns the terms of a WHERE clause over all input columns that raise the error with spellingMark.
func (s keySpellings) check() (sql string) {
	for i, name := range s.rows.Names() {
		if changed := s.changed[name]; changed != "" {
			sql += fmt.Sprintf(" AND (CASE WHEN %s THEN '%[2]s%[3]s%[2]s' ELSE 'true' END)::bool",
				strings.ReplaceAll(changed, valueMark, fmt.Sprint("r.c", i+1)), spellingMark, strings.ReplaceAll(name, "'", "''"))
		}
	}
	return sql
}

// collisionCheck returns the clause of ON CONFLICT DO UPDATE that raises the error with collisionMark, if one is required.
func (s keySpellings) collisionCheck(key []string) string {
	var same []string
	for _, name := range key {
		if s.loose[name] {
			same = append(same, fmt.Sprintf(`t.%[1]s::text COLLATE "C" IS NOT DISTINCT FROM EXCLUDED.%[1]s::text COLLATE "C"`, quote(name)))
		}
	}
	if same == nil {
		return ""
	}
	return fmt.Sprintf(" WHERE (CASE WHEN %s THEN 'true' ELSE '%s' END)::bool", strings.Join(same, " AND "), collisionMark)
}

// Respell implements database.Respeller.
func (s *statements) Respell(ctx context.Context, b *batch.Batch, rows []int32) error {
	return s.run(ctx, s.respell, b, nil, rows)
}

// precision returns how the column rounds values, if it does. at is its index in the sink's schema.
func (c *column) precision(at int) (_ database.Precision, rounds bool) {
	const float4OID, float8OID, fractionDigits = 700, 701, 6
	p := database.Precision{Column: at}
	switch oid := cmp.Or(c.kind.elem, c.kind).oid; {
	case oid == dateOID:
		p.IsDate = true
	case oid == float4OID:
		p.FloatBits = 32
	case oid == float8OID:
		p.FloatBits = 64
	case oid == numericOID && c.modifier >= 0:
		p.Scale = ((c.modifier-4)&0x7ff ^ 0x400) - 0x400 // 11 bits with a sign
	case oid == timeOID, oid == timestampOID, oid == timestamptz:
		if p.Scale, p.IsTime = c.modifier, true; c.modifier < 0 {
			p.Scale = fractionDigits
		}
	default:
		return p, false
	}
	return p, true
}
