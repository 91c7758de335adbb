package catalog

import (
	"reflect"
	"strconv"
	"sync"
)

// The catalog has one format number per release, which Settings.Level stores. A node stops permanently at a command or
// field that it does not support, and would diverge from the other nodes if its Apply returned a different result. The
// catalog therefore keeps PreviousFormat until every process supports Format, which makes rolling upgrades possible. The
// format is never lowered.
const (
	// Format is the catalog format of this release.
	Format = 48
	// PreviousFormat is that of the previous release, whose processes can share a cluster with this one's.
	PreviousFormat = 47
)

// Needs returns the lowest format in which a command may be written to the Raft log. That is Format if this release has
// added the command, or one of its fields that is set. Such a field has a tag such as `format:"48"`.
func Needs(c Command) int {
	return max(commandFormats()[reflect.TypeOf(c)], formatOf(reflect.ValueOf(c)))
}

var commandFormats = sync.OnceValue(func() map[reflect.Type]int {
	formats := make(map[reflect.Type]int, len(commands))
	for i := range commands {
		formats[reflect.TypeOf(commands[i].make())] = commands[i].format
	}
	return formats
})

func formatOf(v reflect.Value) int {
	need := PreviousFormat
	switch v.Kind() {
	case reflect.Pointer:
		return formatOf(v.Elem())
	case reflect.Slice:
		if k := v.Type().Elem().Kind(); k == reflect.Struct || k == reflect.Pointer {
			for i := range v.Len() {
				need = max(need, formatOf(v.Index(i)))
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).IsZero() {
				continue
			}
			format, _ := strconv.Atoi(v.Type().Field(i).Tag.Get("format")) // a test parses all tags
			need = max(need, format, formatOf(v.Field(i)))
		}
	}
	return need
}

// RaiseLevel raises the catalog's format. A node that does not support the format stops at this command.
type RaiseLevel struct {
	At    int64 `json:"at"`
	Level int   `json:"level"`
	// Worker is the newest registration at the time when the processes were checked. A later registration has not been checked.
	Worker uint64 `json:"worker,omitempty"`
}

func (c *RaiseLevel) apply(tx *txn) error {
	if c.Level <= tx.Settings.Level {
		return nil
	}
	for w := range tx.Workers() {
		if w.Epoch > c.Worker {
			return refuse(ErrStale, "cannot raise the catalog format to %d: worker %s joined after the compatibility check; retry", c.Level, w.ID)
		}
	}
	tx.Settings.Level = c.Level
	tx.changed(KindSettings, tx.Settings.ClusterID)
	return nil
}

// known rejects a format that only a later release supports, because this build cannot interpret such a catalog.
func known(format int) error {
	if format > Format {
		return refuse(ErrNewer, "the catalog format is %d, but this build supports only formats up to %d; upgrade this node, or restore a backup to downgrade", format, Format)
	}
	return nil
}
