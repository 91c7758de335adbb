package all

import (
	"strings"

	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	corenats "github.com/weirstream/weir/platform/record/connector/nats"
)

// UsesStreamOptions reports whether a source, sink or lookup uses a NATS bucket, or a NATS option that older workers reject.
func UsesStreamOptions(kind string, options map[string]any) bool {
	if kind != corenats.Connector.Name {
		return kind == corenats.BucketConnector.Name
	}
	for name := range options {
		if name == "splits" || name == "sleep" || name == "bounded" || name == "delivery" || strings.HasPrefix(name, formatoptions.MetadataPrefix) {
			return true
		}
	}
	return false
}
