package all

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/connectors/http"
	"github.com/weirstream/weir/platform/record/connector"
)

// SourceCapabilities returns the capabilities of a connector's sources. It returns none if there is no such source.
func SourceCapabilities(kind string) (none connector.SourceCapabilities) {
	if c := registered(kind); c != nil && c.Source != nil {
		return c.Source.Capabilities
	}
	return none
}

// SinkCapabilities returns the capabilities of a connector's sinks. It returns none if there is no such sink.
func SinkCapabilities(kind string) (none connector.SinkCapabilities) {
	if c := registered(kind); c != nil && c.Sink != nil {
		return c.Sink.Capabilities
	}
	return none
}

// LookupSpec describes the options of a connector's lookups. It is empty if there are none.
func LookupSpec(kind string) (none connector.Spec) {
	if c := registered(kind); c != nil && c.Lookup != nil {
		return c.Lookup.Spec
	}
	return none
}

// SystemName returns the name of the external system of a source or sink, for messages.
func SystemName(kind string, s connector.Settings) string {
	if c := registered(kind); c != nil && c.System != nil {
		return c.System(s)
	}
	return kind
}

// ForCatalog returns the connector for a type of catalog, or nil, and the main name of each supported type.
func ForCatalog(catalogType string) (found *connector.Connector, types []string) {
	for i := range connectors {
		if c := &connectors[i]; c.Catalog != nil {
			if types = append(types, c.Catalog.Types[0]); slices.Contains(c.Catalog.Types, catalogType) {
				found = c
			}
		}
	}
	return found, types
}

// UsesHTTP reports whether the configuration of a source, sink or lookup join selects the HTTP connector.
func UsesHTTP(config json.RawMessage) bool {
	return bytes.Contains(config, []byte(`"connector":"`+http.Connector.Name+`"`))
}
