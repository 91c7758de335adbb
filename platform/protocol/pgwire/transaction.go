package pgwire

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxSavepoints limits the savepoints that a transaction remembers. Drivers can create one for each statement without
// releasing it, so the oldest ones are forgotten.
const maxSavepoints = 256

// savepoint holds the settings that ROLLBACK TO restores.
type savepoint struct {
	name              string
	current, onCommit settings
}

// controlTransaction runs the command with the given tag. Transactions are read-only, so they affect only settings,
// portals and the snapshot.
func (c *session) controlTransaction(tag string, words []string) error {
	partial := slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, "TO") })
	switch {
	case tag == "BEGIN", tag == "START TRANSACTION":
		if c.transaction == idle {
			c.saveSettings()
			c.transaction = within
			c.setIsolation(c.settings[defaultIsolation])
		}
		c.setIsolation(requestedIsolation(words))
	case tag == "SAVEPOINT", tag == "RELEASE", tag == "ROLLBACK" && partial:
		return c.controlSavepoint(tag, words)
	case tag == "COMMIT", tag == "ROLLBACK":
		committed := tag == "COMMIT" && c.transaction != failed
		c.endTransaction(committed)
		c.dropTransactionPortals(committed)
	}
	return nil
}

func (c *session) controlSavepoint(tag string, words []string) error {
	if c.transaction == idle || len(words) == 0 {
		return nil
	}
	name := strings.ToLower(words[len(words)-1])
	if tag == "SAVEPOINT" {
		c.savepoints = slices.Insert(c.savepoints[:min(len(c.savepoints), maxSavepoints-1)], 0, savepoint{name, maps.Clone(c.settings), maps.Clone(c.onCommit)})
		return nil
	}
	i := slices.IndexFunc(c.savepoints, func(s savepoint) bool { return s.name == name })
	switch {
	case tag == "RELEASE":
		c.savepoints = c.savepoints[i+1:]
	case i < 0:
		return &refusal{code: noSavepoint, text: fmt.Sprintf("savepoint %q does not exist", name), hint: fmt.Sprintf("a transaction keeps its latest %d savepoints", maxSavepoints)}
	default:
		c.restoreAll(c.savepoints[i].current)
		c.transaction, c.onCommit, c.savepoints = within, maps.Clone(c.savepoints[i].onCommit), c.savepoints[i:]
	}
	return nil
}

// saveSettings records the settings before a transaction changes them. Outside a transaction block, the statements of
// one query string, or those up to a Sync message, form an implicit transaction.
func (c *session) saveSettings() {
	if c.onRollback == nil {
		c.onCommit, c.onRollback = maps.Clone(c.settings), maps.Clone(c.settings)
	}
}

func (c *session) restoreAll(saved settings) {
	for name := range c.settings {
		c.restore(name, saved[name])
	}
}

// abortTransaction handles a failed statement.
func (c *session) abortTransaction() {
	if c.transaction == idle {
		c.endTransaction(false)
	} else {
		c.transaction = failed
	}
}

// endTransaction undoes SET LOCAL, and after a rollback every SET of the transaction.
func (c *session) endTransaction(committed bool) {
	if c.onRollback == nil {
		return
	}
	if !committed {
		c.onCommit = c.onRollback
	}
	c.restoreAll(c.onCommit)
	c.transaction, c.onCommit, c.onRollback, c.savepoints = idle, nil, nil, nil
	c.setIsolation(c.settings[defaultIsolation])
}
