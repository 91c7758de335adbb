package sink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// KindWriterState is the kind of the items that hold a writer's state.
const KindWriterState = "writer-state"

// txnHeader stands in front of a transaction's chunks.
type txnHeader struct {
	Writer     connector.WriterID `json:"writer"`
	Checkpoint uint64             `json:"checkpoint"`
	Meta       json.RawMessage    `json:"meta,omitempty"`
	Chunks     int                `json:"chunks"`
	// Pieces says of how many parts each chunk is made again, if one of them is larger than a part may be.
	Pieces []int `json:"pieces,omitempty"`
	// Packed is the number of parts that contain the packed chunks; see pack.
	Packed int `json:"packed,omitempty"`
	// Spilled means that the packed chunks are in the item that spillKey names.
	Spilled bool `json:"spilled,omitempty"`
	// Backlog is set if the header stands for transactions in the retained output.
	Backlog *backlogRef `json:"backlog,omitempty"`
}

// A transaction is packed if it has more than maxUnpacked chunks, and they are below smallChunkBytes on average.
const (
	maxUnpacked     = 64
	smallChunkBytes = 4 << 10
)

func spillKey(w connector.WriterID, transaction uint64) string {
	return fmt.Sprintf("%s/%d", w, transaction)
}

// maxPiece is the size of a part that a snapshot takes.
var maxPiece = snapshot.MaxChunkBytes

// cut gives chunks in parts that a snapshot takes, and how many each has; nil: all are whole.
func cut(chunks [][]byte) (parts [][]byte, pieces []int) {
	if !slices.ContainsFunc(chunks, func(c []byte) bool { return len(c) > maxPiece }) {
		return chunks, nil
	}
	for _, c := range chunks {
		n := 1
		for ; len(c) > maxPiece; n++ {
			parts, c = append(parts, c[:maxPiece]), c[maxPiece:]
		}
		parts, pieces = append(parts, c), append(pieces, n)
	}
	return parts, pieces
}

// joined makes chunks of their parts, and gives what is behind them; false: there are too few.
func (h *txnHeader) joined(parts [][]byte) (chunks, rest [][]byte, ok bool) {
	if h.Packed != 0 {
		if h.Packed < 0 || h.Packed > len(parts) {
			return nil, nil, false
		}
		chunks, err := unpack(bytes.Join(parts[:h.Packed], nil), h.Chunks)
		return chunks, parts[h.Packed:], err == nil
	}
	if h.Pieces == nil {
		if h.Chunks < 0 || h.Chunks > len(parts) {
			return nil, nil, false
		}
		return parts[:h.Chunks:h.Chunks], parts[h.Chunks:], true
	}
	for _, n := range h.Pieces {
		if n < 1 || n > len(parts) {
			return nil, nil, false
		}
		if n == 1 {
			chunks = append(chunks, parts[0])
		} else {
			chunks = append(chunks, bytes.Join(parts[:n], nil))
		}
		parts = parts[n:]
	}
	return chunks, parts, len(chunks) == h.Chunks
}

// letterHeaders stand in front of the chunks of dead letters. They are no list, as the
// others are: a worker of an older version, which would publish them to the sink's own
// topic, fails to read them, and they wait for one that knows them.
type letterHeaders struct {
	Letters []txnHeader `json:"letters"`
}

// encoded is a transaction in the form that items contain.
type encoded struct {
	header  txnHeader
	parts   [][]byte
	spilled []snapshot.Chunk
	marks   []connector.Mark
}

func encodeAll(txns []connector.Transaction) []encoded {
	all := make([]encoded, len(txns))
	for i, t := range txns {
		e := encoded{header: txnHeader{Writer: t.Writer, Checkpoint: t.Checkpoint, Meta: t.Meta, Chunks: len(t.Chunks)}, marks: t.Marks}
		e.header.Backlog, _ = t.Spilled.(*backlogRef)
		switch s, spilled := t.Spilled.(*spilledOutput); {
		case spilled:
			e.header.Chunks, e.header.Spilled, e.spilled = s.chunks, true, s.pieces
		case len(t.Chunks) > maxUnpacked && sizeOf(t)/int64(len(t.Chunks)) < smallChunkBytes:
			for piece := range pack(t.Chunks) {
				e.parts = append(e.parts, bytes.Clone(piece))
			}
			e.header.Packed = len(e.parts)
		default:
			e.parts, e.header.Pieces = cut(t.Chunks)
		}
		all[i] = e
	}
	return all
}

// makeItems gives a writer's part of a checkpoint: one item with all of its
// transactions, because whoever is dealt it after a restore must publish them in
// their order, one with those of its dead letters, and one with its state. Each spilled
// transaction has another item, which refers to its output.
func makeItems(w connector.WriterID, txns []encoded, state []byte) ([]snapshot.Item, error) {
	var items []snapshot.Item
	var own, letters []txnHeader
	ownData, lettersData := [][]byte{nil}, [][]byte{nil}
	for _, t := range txns {
		h, parts := t.header, t.parts
		if h.Spilled {
			items = append(items, snapshot.Item{Kind: snapshot.KindSpill, Key: spillKey(h.Writer, h.Checkpoint), Stored: t.spilled})
		}
		if writesLetters(h.Writer) {
			letters, lettersData = append(letters, h), append(lettersData, parts...)
		} else {
			own, ownData = append(own, h), append(ownData, parts...)
		}
	}
	add := func(key string, headers any, data [][]byte) (err error) {
		if data[0], err = json.Marshal(headers); err != nil {
			return fmt.Errorf("cannot encode the transaction for writer %s: %w", w, err)
		}
		items = append(items, snapshot.Item{Kind: snapshot.KindTransaction, Key: key, Data: data})
		return nil
	}
	if len(own) > 0 {
		if err := add(w.String(), own, ownData); err != nil {
			return nil, err
		}
	}
	if len(letters) > 0 {
		if err := add(w.String()+lettersSuffix, letterHeaders{letters}, lettersData); err != nil {
			return nil, err
		}
	}
	if state != nil {
		owner, err := json.Marshal(w)
		if err != nil {
			return nil, fmt.Errorf("cannot encode the state for writer %s: %w", w, err)
		}
		parts, _ := cut([][]byte{state})
		items = append(items, snapshot.Item{Kind: KindWriterState, Key: w.String(), Data: append([][]byte{owner}, parts...)})
	}
	return items, nil
}

// readItems gives the transactions, which are dealt to one task each, and the
// states that fall to this task: every task is given all of them, and that of
// writer i falls to task i modulo parallelism.
func readItems(items []snapshot.Item, task, parallelism int, store operator.OutputStore) (txns []connector.Transaction, states [][]byte, err error) {
	spills := map[string]*spilledOutput{}
	for _, it := range items {
		if it.Kind == snapshot.KindSpill {
			spills[it.Key] = &spilledOutput{store: store, pieces: it.Stored}
		}
	}
	for _, it := range items {
		switch it.Kind {
		case KindWriterState:
			if len(it.Data) < 2 {
				return nil, nil, fmt.Errorf("cannot restore the state of writer %s: the writer is stateless", it.Key)
			}
			var owner connector.WriterID
			if err := json.Unmarshal(it.Data[0], &owner); err != nil {
				return nil, nil, fmt.Errorf("cannot restore the state of writer %s: %w", it.Key, err)
			}
			if owner.Task < 0 {
				return nil, nil, fmt.Errorf("cannot restore the state of writer %s: invalid task %d", it.Key, owner.Task)
			}
			if owner.Task%parallelism == task {
				state := it.Data[1]
				if len(it.Data) > 2 {
					state = bytes.Join(it.Data[1:], nil)
				}
				states = append(states, state)
			}
		case snapshot.KindTransaction:
			some, err := readTransactions(it, spills)
			if err != nil {
				return nil, nil, fmt.Errorf("cannot restore transaction %s: %w", it.Key, err)
			}
			txns = append(txns, some...)
		}
	}
	return txns, states, nil
}

func readTransactions(it snapshot.Item, spills map[string]*spilledOutput) ([]connector.Transaction, error) {
	if len(it.Data) == 0 {
		return nil, fmt.Errorf("an entry in the sink's checkpointed state is empty")
	}
	var headers []txnHeader
	var err error
	if strings.HasSuffix(it.Key, lettersSuffix) {
		var of letterHeaders
		err = json.Unmarshal(it.Data[0], &of)
		headers = of.Letters
	} else {
		err = json.Unmarshal(it.Data[0], &headers)
	}
	if err != nil {
		return nil, err
	}
	rest := it.Data[1:]
	txns := make([]connector.Transaction, len(headers))
	for i, h := range headers {
		txns[i] = connector.Transaction{Writer: h.Writer, Checkpoint: h.Checkpoint, Meta: h.Meta}
		if h.Backlog != nil {
			txns[i].Spilled = h.Backlog
			continue
		}
		if h.Spilled {
			s := spills[spillKey(h.Writer, h.Checkpoint)]
			if s == nil {
				return nil, fmt.Errorf("the spilled output of transaction %d is missing", h.Checkpoint)
			}
			s.chunks, txns[i].Spilled = h.Chunks, s
			continue
		}
		chunks, more, ok := h.joined(rest)
		if !ok {
			return nil, fmt.Errorf("the sink output of checkpoint %d consists of %d chunks, but only %d were found", h.Checkpoint, h.Chunks, len(rest))
		}
		txns[i].Chunks, rest = chunks, more
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("the checkpoint contains %d chunks of sink output that do not belong to any transaction", len(rest))
	}
	return txns, nil
}
