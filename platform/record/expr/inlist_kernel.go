package expr

import "slices"

// listLookup evaluates InList.
type listLookup struct {
	fields []string
	// rows contains the rows of the list by the operands that are NULL, without the fields of those. The key has one byte
	// per operand.
	rows       map[string]map[string]struct{}
	operands   []*Vector
	key, nulls []byte
}

// maxNullPatterns limits the hash tables of a list, of which a list of k operands could require 2^k.
const maxNullPatterns = 16

func prepareInList(u *unit) error {
	fields, err := listFields(u.node)
	if err != nil {
		return err
	}
	width := len(u.args) - 1
	l := &listLookup{fields: fields, rows: map[string]map[string]struct{}{}, operands: make([]*Vector, width), nulls: make([]byte, width)}
	u.run = l.run
	return nil
}

func (l *listLookup) run(e *Eval, u *unit, sel []int32) {
	for i := range l.operands {
		l.operands[i] = e.value(u.args[i], sel)
	}
	u.out.allValid(e.rows)
	anyNull := false
	e.each(sel, func(row int32) {
		l.key = l.key[:0]
		complete := true
		for i, v := range l.operands {
			if l.nulls[i] = byte(truth(v.Null(row))); v.Null(row) {
				complete = false
				continue
			}
			value := v.item(u.args[i].storage, row)
			l.key = appendListField(l.key, u.args[i].storage, &value)
		}
		_, found := l.table()[string(l.key)]
		if u.out.Bools[row] = found && complete; found && !complete {
			u.out.setNull(row)
			anyNull = true
		}
	})
	if !anyNull {
		u.out.Valid = nil
	}
}

// table returns the rows of the list for the operands that are currently not NULL.
func (l *listLookup) table() map[string]struct{} {
	if table := l.rows[string(l.nulls)]; table != nil {
		return table
	}
	if len(l.rows) == maxNullPatterns {
		clear(l.rows)
	}
	table := map[string]struct{}{}
	for row := range slices.Chunk(l.fields, len(l.operands)) {
		key := ""
		for i, field := range row {
			if l.nulls[i] == 0 {
				key += field
			}
		}
		table[key] = struct{}{}
	}
	l.rows[string(l.nulls)] = table
	return table
}
