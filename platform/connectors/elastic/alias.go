package elastic

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/record/connector"
)

var singleIndexField = connector.Field{Name: "single_index", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
	Doc: "Fails a sink with a key if index is an alias of several indexes, because upserts and deletes would miss the documents in the older ones."}

// aliasedIndex is an index with its aliases by name.
type aliasedIndex struct {
	Aliases map[string]struct{ Filter json.RawMessage }
}

// resolveAlias returns the indexes of an alias by name, or nil if it is not an alias.
func (s *Server) resolveAlias(ctx context.Context, alias string) (indexes map[string]aliasedIndex, _ error) {
	answer, err := s.ask(ctx, http.MethodGet, "/_alias/"+url.PathEscape(alias), nil)
	if codeOf(err) == http.StatusNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(answer, &indexes); err != nil {
		return nil, s.unexpected(err, answer)
	}
	return indexes, nil
}

// rejectFilteredAlias fails for an alias with a filter, because the server ignores the filter when it fetches by ID. index is
// the one that the server reads.
func (l *asked) rejectFilteredAlias(ctx context.Context, index string) error {
	indexes, err := l.cfg.Server.resolveAlias(ctx, l.cfg.Index)
	if codeOf(err) == http.StatusForbidden {
		if index == l.cfg.Index { // the user may only read documents, which suffices for an index
			return nil
		}
		return connector.Permanentf(err, "%s is an alias, and lookups by document ID would ignore any filter of it; grant view_index_metadata on the alias, or read index %s", l.cfg.Index, index)
	}
	for name, aliased := range indexes {
		if aliased.Aliases[l.cfg.Index].Filter != nil {
			return connector.Permanentf(nil, "alias %s has a filter, which lookups by document ID would ignore; read index %s, and add the filter to the ON clause", l.cfg.Index, name)
		}
	}
	return err
}

// checkSingleIndex implements singleIndexField. It runs before each write, because an alias can roll over at any time.
func (s *statements) checkSingleIndex(ctx context.Context) error {
	cfg := s.link.cfg
	if !cfg.SingleIndex || len(cfg.Key) == 0 || !s.index.fixed() {
		return nil
	}
	indexes, err := cfg.Server.resolveAlias(ctx, cfg.Index)
	if codeOf(err) == http.StatusForbidden {
		return connector.Permanentf(err, "cannot check whether %s is an alias of several indexes; grant view_index_metadata on it, or set %s to false", cfg.Index, singleIndexField.Name)
	}
	if len(indexes) > 1 {
		return connector.Permanentf(nil, "alias %s has %d indexes, but upserts and deletes would apply only to its write index; write to one index, or set %s to false", cfg.Index, len(indexes), singleIndexField.Name)
	}
	return err
}
