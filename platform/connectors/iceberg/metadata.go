package iceberg

import (
	"fmt"
	"slices"
	"strings"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
)

// lastAdded is the ID by which an update refers to the schema, spec or sort order that its commit has added.
const lastAdded = -1

// metadata is one version of a table's metadata.
type metadata struct {
	table.Metadata
	uuid    string
	columns []column // of the current schema

	// The contents and the number of the metadata file, if the table has no catalog.
	text    []byte
	version int
}

func newMetadata(m table.Metadata) (*metadata, error) {
	if err := checkReadable(m); err != nil {
		return nil, err
	}
	return &metadata{Metadata: m, uuid: m.TableUUID().String(), columns: columnsOf(m.CurrentSchema().Fields())}, nil
}

// readMetadata parses a metadata file.
func readMetadata(text []byte) (m *metadata, err error) {
	var parsed table.Metadata
	if err := panics.Catch(func() (err error) {
		parsed, err = table.ParseMetadataBytes(text)
		return err
	}); err != nil {
		return nil, fmt.Errorf("invalid table metadata: %w", err)
	}
	if m, err = newMetadata(parsed); err == nil {
		m.text = text
	}
	return m, err
}

// transaction returns a transaction that computes updates. It has no access to files or to the catalog.
func (m *metadata) transaction() *table.Transaction {
	return table.New(nil, m.Metadata, "", nil, nil).NewTransaction()
}

// currentID returns the ID of the current snapshot, or nil if the table is empty.
func (m *metadata) currentID() *int64 {
	if s := m.CurrentSnapshot(); s != nil {
		return &s.SnapshotID
	}
	return nil
}

// summaryOf returns the summary of a snapshot, which is empty if the snapshot has none.
func summaryOf(s *table.Snapshot) table.Summary {
	if s == nil || s.Summary == nil {
		return table.Summary{}
	}
	return *s.Summary
}

// positiveProperty returns a numeric table property, or its default.
func positiveProperty(properties apache.Properties, name string, otherwise int64) int64 {
	if n := properties.GetInt64(name, 0); n > 0 {
		return n
	}
	return otherwise
}

// schema returns the schema with an ID.
func (m *metadata) schema(id int) (*apache.Schema, error) {
	if current := m.CurrentSchema(); current.ID == id {
		return current, nil
	}
	all := m.Schemas()
	if i := slices.IndexFunc(all, func(s *apache.Schema) bool { return s.ID == id }); i >= 0 {
		return all[i], nil
	}
	return nil, fmt.Errorf("%w: schema %d no longer exists in the table", connector.ErrPermanent, id)
}

// spec returns the fields of the partition spec with an ID.
func (m *metadata) spec(id int) (fields []apache.PartitionField, err error) {
	spec := m.PartitionSpecByID(id)
	if spec == nil {
		return nil, fmt.Errorf("%w: partition spec %d no longer exists in the table", connector.ErrPermanent, id)
	}
	for _, f := range spec.Fields() {
		fields = append(fields, f)
	}
	return fields, nil
}

// folder returns the directory for files of a kind, which is "data" or "metadata". The library's location provider is
// not used, because it percent-encodes the path.
func (m *metadata) folder(kind string) string {
	if path := m.Properties()["write."+kind+".path"]; path != "" {
		return strings.TrimSuffix(path, "/") + "/"
	}
	return strings.TrimSuffix(m.Location(), "/") + "/" + kind + "/"
}
