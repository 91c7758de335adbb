package lineeditor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// maxHistory is the number of entries that are loaded from earlier sessions.
const maxHistory = 1000

// storedNewline replaces the line breaks of an entry in the file, as in psql, so that each entry is one line.
const storedNewline = "\x01"

// History contains earlier input. If its file is unusable, it contains only the input of this session.
type History struct {
	path    string
	entries []string // oldest first
}

// OpenHistory loads a history file and removes its oldest entries beyond maxHistory. An empty path means no file.
func OpenHistory(path string) *History {
	if path == "" || os.MkdirAll(filepath.Dir(path), 0o700) != nil {
		return &History{}
	}
	h := &History{path: path}
	text, _ := os.ReadFile(path) // it does not exist before the first session
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if excess := len(lines) - maxHistory; excess > 0 {
		lines = lines[excess:]
		_ = os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600)
	}
	for _, line := range lines {
		h.entries = append(h.entries, strings.ReplaceAll(line, storedNewline, "\n"))
	}
	return h
}

// Add appends an entry, unless it is blank or repeats the last one.
func (h *History) Add(entry string) {
	if entry = strings.TrimSpace(entry); !h.AddForSession(entry) {
		return
	}
	if h.path == "" || strings.Contains(entry, storedNewline) { // it would be loaded as a different statement
		return
	}
	f, err := os.OpenFile(h.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	_, _ = f.WriteString(strings.ReplaceAll(entry, "\n", storedNewline) + "\n")
	_ = f.Close()
}

// AddForSession is like Add, but does not write to the file. It reports whether it has added the entry.
func (h *History) AddForSession(entry string) bool {
	if entry = strings.TrimSpace(entry); entry == "" || len(h.entries) > 0 && h.entries[len(h.entries)-1] == entry {
		return false
	}
	h.entries = append(h.entries, entry)
	return true
}

// historySource gives the library read access to a History.
type historySource struct{ *History }

// Write ignores the input, because the caller of Read chooses what to add.
func (h historySource) Write(string) (int, error) { return len(h.entries), nil }

// GetLine returns an entry. The oldest is 0.
func (h historySource) GetLine(i int) (string, error) {
	if i < 0 || i >= len(h.entries) {
		return "", fmt.Errorf("history entry %d not found", i)
	}
	return h.entries[i], nil
}

// Len returns the number of entries.
func (h historySource) Len() int { return len(h.entries) }

// Dump returns the entries.
func (h historySource) Dump() any { return h.entries }
