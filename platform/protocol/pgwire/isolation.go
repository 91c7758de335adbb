package pgwire

import (
	"strings"

	"github.com/weirstream/weir/platform/service/query"
)

// The settings that hold the isolation level of the open transaction and of later ones.
const (
	transactionIsolation = "transaction_isolation"
	defaultIsolation     = "default_transaction_isolation"
)

// transactionModes maps the first words of SET TRANSACTION and SET SESSION CHARACTERISTICS to the setting that they change.
var transactionModes = map[string]string{"TRANSACTION": transactionIsolation, "CHARACTERISTICS": defaultIsolation}

const readCommitted = "read committed"

// usesSnapshot reports for each isolation level whether all statements of a transaction read the same checkpoints. Because
// transactions are read-only, that makes them serializable.
var usesSnapshot = map[string]bool{"read uncommitted": false, readCommitted: false, "repeatable read": true, "serializable": true}

// requestedIsolation returns the level that follows ISOLATION LEVEL in the words of a command, or an empty string.
func requestedIsolation(words []string) string {
	_, rest, _ := strings.Cut(strings.ToLower(strings.Join(words, " ")), "isolation level ")
	for level := range usesSnapshot {
		if strings.HasPrefix(rest, level) {
			return level
		}
	}
	return ""
}

// setIsolation sets the level of the open transaction. An empty level changes nothing.
func (c *session) setIsolation(level string) {
	if level == "" {
		return
	}
	c.settings[transactionIsolation] = level
	switch {
	case !usesSnapshot[level] || c.transaction == idle:
		c.snapshot.Close()
		c.snapshot = nil
	case c.snapshot == nil:
		c.snapshot = query.NewSnapshot(c.ctx)
	}
}

// readAfter is the setting with the positions that the views of each query must reflect.
const readAfter = "weir.after"
