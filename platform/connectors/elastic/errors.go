package elastic

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

const indexNotFound = "index_not_found_exception"

// transient reports whether an error describes a temporary state of the index or the cluster, although its status is
// that of a client error.
func (r *reason) transient() bool {
	switch r.Type {
	case "cluster_block_exception", "index_closed_exception", "index_shard_closed_exception", "illegal_index_shard_state_exception",
		"shard_not_found_exception", "snapshot_in_progress_exception", "concurrent_snapshot_execution_exception":
		return true
	case "validation_exception", "illegal_argument_exception":
		// The shard limit prevents creating an index, or an alias is being switched.
		return strings.Contains(r.Reason, "this action would add [") || strings.HasPrefix(r.Reason, "no write index is defined")
	}
	return false
}

// misconfigured reports whether the error of a document would occur for every document.
func (r *reason) misconfigured() bool {
	return r.Type == "routing_missing_exception" || r.Type == "illegal_argument_exception" && strings.HasPrefix(r.Reason, "pipeline with id [")
}

// failsLookups reports whether the error of a document in a multi-get response requires a configuration change. Such
// errors have no status, and most of them mean that a shard is unavailable.
func (r *reason) failsLookups() bool {
	switch r.Type {
	case "security_exception", "illegal_argument_exception", "routing_missing_exception", "invalid_index_name_exception":
		return true
	}
	return false
}

// shards is the part of a search response that counts the shards that took part.
type shards struct {
	Total      int `json:"total"`
	Successful int `json:"successful"`
	Failures   []struct {
		Reason *reason `json:"reason"`
	} `json:"failures"`
}

// complete returns a transient error if the result is partial. An unassigned shard is not listed as a failure.
func (s shards) complete(index string) error {
	if s.Successful >= s.Total && len(s.Failures) == 0 {
		return nil
	}
	text := fmt.Sprintf("only %d of %d shards of index %s responded", s.Successful, s.Total, index)
	if len(s.Failures) > 0 && s.Failures[0].Reason != nil {
		text += ": " + s.Failures[0].Reason.String()
	}
	return &connector.Fault{Text: text}
}

// unexpected returns the error for a response that does not have the expected format.
func (s *Server) unexpected(err error, response []byte) error {
	return connector.Permanentf(err, "unexpected response from %s, which might not be an Elasticsearch or OpenSearch server: %s", s.Addresses[0], shown(string(response)))
}
