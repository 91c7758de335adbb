package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
)

// folder is a table without a catalog, in the layout of Iceberg's Hadoop tables. The file metadata/vN.metadata.json with
// the highest N is current, and version-hint.text names the version at which the search for it starts. The library's
// Hadoop catalog is not used, because its commits to an object store are not atomic.
type folder struct {
	root  string // the location, without a trailing slash
	files *places
	// forWriting rejects a copy of a table, because its metadata still refers to the files of the original.
	forWriting bool
}

func (f *folder) name(version int) string {
	return fmt.Sprintf("%s/metadata/v%d.metadata.json", f.root, version)
}

func (f *folder) hint() string { return f.root + "/metadata/version-hint.text" }

func (f *folder) load(ctx context.Context) (*metadata, error) {
	text, at, err := f.hinted(ctx)
	if errors.Is(err, blob.ErrNotFound) {
		text, at, err = f.newest(ctx)
	}
	if err != nil {
		return nil, err
	}
	for { // the hint is written after the metadata, and that write may have been lost
		next, err := f.files.read(ctx, f.name(at+1))
		if errors.Is(err, blob.ErrNotFound) {
			break
		}
		if err != nil {
			return nil, err
		}
		text, at = next, at+1
	}
	m, err := readMetadata(text)
	if err != nil {
		return nil, err
	}
	if m.Properties()[table.MetadataCompressionKey] == table.MetadataCompressionCodecGzip {
		return nil, errCompressed
	}
	if f.forWriting && !f.files.sameDirectory(f.root, m.Location()) {
		return nil, fmt.Errorf("%w: the table's metadata has the location %s, expected %s; a table that was copied or moved cannot be written, because it "+
			"still refers to the original files; copy the rows to a new table instead", connector.ErrPermanent, m.Location(), f.root)
	}
	m.version = at
	return m, nil
}

func (f *folder) history(ctx context.Context) (*metadata, error) { return f.load(ctx) }

func (f *folder) create(ctx context.Context, columns *apache.Schema, spec apache.PartitionSpec) error {
	m, err := f.initial(columns, spec)
	if err != nil {
		return fmt.Errorf("%w: cannot create the table: %w", connector.ErrPermanent, err)
	}
	if err := f.write(ctx, m, 1); !errors.Is(err, errConflict) {
		return err
	}
	return nil
}

// initial returns the metadata of a new table. Unlike table.NewMetadata, it accepts several time transforms of one
// column, such as month(at);day(at).
func (f *folder) initial(columns *apache.Schema, spec apache.PartitionSpec) (table.Metadata, error) {
	b, err := table.NewMetadataBuilder(formatVersion)
	if err != nil {
		return nil, err
	}
	for _, u := range []table.Update{
		table.NewAssignUUIDUpdate(uuid.New()), table.NewSetLocationUpdate(f.root),
		table.NewAddSchemaUpdate(columns), table.NewSetCurrentSchemaUpdate(lastAdded),
		table.NewAddPartitionSpecUpdate(&spec, true), table.NewSetDefaultSpecUpdate(lastAdded),
		table.NewAddSortOrderUpdate(new(table.UnsortedSortOrder)), table.NewSetDefaultSortOrderUpdate(lastAdded),
	} {
		if err := u.Apply(b); err != nil {
			return nil, err
		}
	}
	return b.Build()
}

// commit need not check the requirements, because only one writer can create the version that follows base.
func (f *folder) commit(ctx context.Context, base *metadata, c table.TableCommit) error {
	next, err := table.UpdateTableMetadata(base.Metadata, c.Updates, f.name(base.version))
	if err != nil {
		return fmt.Errorf("%w: cannot update the table metadata: %w", connector.ErrPermanent, err)
	}
	if err := f.write(ctx, next, base.version+1); err != nil {
		return err
	}
	if err := f.confirm(ctx, base); err != nil {
		return err
	}
	_ = f.files.replace(ctx, f.hint(), []byte(strconv.Itoa(base.version+1))) // readers search onward from an outdated hint
	f.expire(ctx, base, next)
	return nil
}

// write creates a metadata file. It returns errConflict if the version exists.
func (f *folder) write(ctx context.Context, m table.Metadata, version int) error {
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("%w: cannot encode the table metadata: %w", connector.ErrPermanent, err)
	}
	if err = f.files.create(ctx, f.name(version), text); errors.Is(err, blob.ErrExists) {
		return errConflict
	}
	return err
}
