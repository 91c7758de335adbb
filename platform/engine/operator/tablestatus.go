package operator

import "github.com/weirstream/weir/platform/record/connector"

// TableStatus is the progress of a table that a source captures, or a table that a sink has stopped writing.
type TableStatus struct {
	connector.TableStatus
	Source string // an operator ID; empty in the report of a sink
}

// ReportTables sets the function behind Tables, which must be safe for concurrent use. An operator can have thousands
// of tables, so they are listed only when metrics are read.
func (m *Meter) ReportTables(list func() []TableStatus) { m.tables.Store(&list) }

// Tables returns the operator's tables. The first source of a shared log reports those of all its sources.
func (m *Meter) Tables() []TableStatus {
	if list := m.tables.Load(); list != nil {
		return (*list)()
	}
	return nil
}
