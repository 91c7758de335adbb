package iceberg

import (
	"context"
	"fmt"
	"strings"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
)

// Sources read versions 1 to 3 of the table format, and sinks write version 2.
const (
	formatVersion  = 2
	maxReadVersion = 3
)

// encryptionProperty names the master key of a table whose files are encrypted.
const encryptionProperty = "encryption.key-id"

// checkReadable rejects a table that requires an unsupported feature for all of its files.
func checkReadable(m table.Metadata) error {
	switch {
	case m.Version() > maxReadVersion:
		return fmt.Errorf("%w: the table uses format version %d, but only versions 1 to %d are supported", connector.ErrPermanent, m.Version(), maxReadVersion)
	case m.Version() > formatVersion && m.Properties()[encryptionProperty] != "":
		return fmt.Errorf("%w: the table has the property %s, but table encryption is not supported", connector.ErrPermanent, encryptionProperty)
	}
	return nil
}

// unsupported reports whether a type is one of those that version 3 has added. No column holds their values exactly.
func (t typ) unsupported() bool {
	name, _, _ := strings.Cut(t.Name, "(")
	switch name {
	case "timestamp_ns", "timestamptz_ns", "variant", "geometry", "geography", "unknown":
		return true
	}
	return false
}

// writableCatalog rejects the format versions that a sink cannot write. It checks each load, because another engine can
// upgrade the table at any time.
type writableCatalog struct{ tableCatalog }

func (c writableCatalog) load(ctx context.Context) (*metadata, error) {
	return writable(c.tableCatalog.load(ctx))
}

func (c writableCatalog) history(ctx context.Context) (*metadata, error) {
	return writable(c.tableCatalog.history(ctx))
}

func writable(m *metadata, err error) (*metadata, error) {
	if err != nil || m.Version() == formatVersion {
		return m, err
	}
	hint := "write to another table"
	if m.Version() < formatVersion {
		hint = "upgrade the table by setting its format-version property to 2"
	}
	return nil, fmt.Errorf("%w: the table uses format version %d, but a sink can write only version %d; %s", connector.ErrPermanent, m.Version(), formatVersion, hint)
}
