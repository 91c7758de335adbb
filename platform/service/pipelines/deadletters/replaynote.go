package deadletters

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"github.com/weirstream/weir/platform/record/connector"
	"slices"
)

// Sizes of a note, to know beforehand what fits into a message.
const (
	noteBytes = 8 << 10 // of all but chunks and runs
	rowBytes  = 64      // of a record beside key and value
	runBytes  = 44      // of a run: two numbers of 20 digits
)

// note is an entry of the journal of replays: which letters are replayed or deleted, and
// what to publish so that this is true. It is a line of JSON, then the chunks.
type note struct {
	Done  idRuns     `json:"done"`
	Gone  idRuns     `json:"gone,omitempty"` // that were deleted
	Parts []notePart `json:"parts,omitempty"`
}

// notePart is a transaction: what goes to one topic.
type notePart struct {
	Topic  string `json:"topic"`
	Number uint64 `json:"number"`
	Meta   []byte `json:"meta"`
	Sizes  []int  `json:"sizes"`
	chunks [][]byte
}

func newNotePart(topic string, t connector.Transaction) notePart {
	p := notePart{Topic: topic, Number: t.Checkpoint, Meta: t.Meta, chunks: t.Chunks}
	for _, c := range t.Chunks {
		p.Sizes = append(p.Sizes, len(c))
	}
	return p
}

func (p *notePart) transaction(w connector.WriterID, d connector.Doubt) connector.Transaction {
	return connector.Transaction{Writer: w, Checkpoint: p.Number, Meta: p.Meta, Chunks: p.chunks, Doubt: d}
}

func (n *note) encode() ([]byte, error) {
	out, err := json.Marshal(n)
	if err != nil {
		return nil, err
	}
	out = append(out, '\n')
	for _, p := range n.Parts {
		out = append(out, bytes.Join(p.chunks, nil)...)
	}
	return out, nil
}

var errNote = errors.New("corrupt replay journal entry")

func readNote(data []byte) (*note, error) {
	line, rest, _ := bytes.Cut(data, []byte{'\n'})
	n := &note{}
	if err := json.Unmarshal(line, n); err != nil {
		return nil, fmt.Errorf("%w: %w", errNote, err)
	}
	for i := range n.Parts {
		p := &n.Parts[i]
		for _, size := range p.Sizes {
			if size < 0 || size > len(rest) {
				return nil, errNote
			}
			p.chunks = append(p.chunks, rest[:size:size])
			rest = rest[size:]
		}
	}
	if len(rest) > 0 {
		return nil, errNote
	}
	return n, nil
}

// idRun is the first and the last id of a run.
type idRun [2]uint64

// idRuns are ids in runs, ascending. Within a run no letter is left out, though
// not every number is a letter's.
type idRuns []idRun

// maxIDRuns bounds the runs that a note holds.
const maxIDRuns = 10000

// find gives the run that holds id, or the place where one would stand.
func (r idRuns) find(id uint64) (int, bool) {
	i, _ := slices.BinarySearchFunc(r, id, func(run idRun, id uint64) int {
		if run[1] < id {
			return -1
		}
		return 1
	})
	return i, i < len(r) && r[i][0] <= id
}

func (r idRuns) has(id uint64) bool {
	_, ok := r.find(id)
	return ok
}

func (r idRuns) add(id uint64) idRuns {
	i, ok := r.find(id)
	if ok {
		return r
	}
	return slices.Insert(r, i, idRun{id, id})
}

// join makes one run of two that end and begin with neighbours: letters with none between them.
func (r idRuns) join(before, id uint64) idRuns {
	i, ok := r.find(id)
	if !ok || i == 0 || r[i-1][1] != before || r[i][0] != id {
		return r
	}
	r[i-1][1] = r[i][1]
	return slices.Delete(r, i, i+1)
}

// since leaves out runs that end before an id.
func (r idRuns) since(id uint64) idRuns {
	i, _ := r.find(id)
	return r[i:]
}
