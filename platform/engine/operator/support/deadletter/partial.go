package deadletter

import (
	"encoding/json"
	"strings"
)

// Partial emits a record that only the readers of some columns have lost. Their names follow the operator's ID as a JSON
// array, because the schema of dead letters is fixed. Without columns, it is equivalent to Raw.
func (w *Writer) Partial(reason string, r Record, missing []string) error {
	if len(missing) > 0 {
		defer func(id string) { w.id.Operator = id }(w.id.Operator)
		names, _ := json.Marshal(missing) // plain data
		w.id.Operator += string(names)
	}
	return w.Raw(reason, r)
}

// SplitOperator splits the operator column of a dead letter into the ID and the columns that Partial has added.
func SplitOperator(stored string) (id string, missing []string) {
	if at := strings.Index(stored, `["`); at >= 0 && json.Unmarshal([]byte(stored[at:]), &missing) == nil {
		return stored[:at], missing
	}
	return stored, nil
}
