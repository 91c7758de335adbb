package elastic

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// questionKeys is the number of documents per request.
const questionKeys = 1000

// LookupConfig configures a lookup of documents.
type LookupConfig struct {
	Server  *Server
	Index   string
	Schema  *schema.Schema // of the result, with one column per field
	Key     []string       // the key columns in the order of document IDs
	Between string         // the key delimiter
	Asked   []string       // the key columns in the order of the probe batch
}

// NewLookup returns a lookup that connects when it is first used. It derives document IDs from keys in the same way as
// the sink.
func NewLookup(cfg LookupConfig) *database.Lookup {
	return &database.Lookup{Table: "index " + cfg.Index, Log: cfg.Server.Log, Link: &asked{cfg: cfg}}
}

type asked struct {
	cfg  LookupConfig
	key  identity
	rows *reader
	path string
	text []byte
	// existed is set once the index has been found. If it disappears later, it may be in the process of being rebuilt.
	existed bool
}

// Open checks the index and prepares the requests on the first successful call.
func (l *asked) Open(ctx context.Context, _ *schema.Schema) (*database.RowReader, error) {
	if l.rows != nil {
		return l.rows.RowReader, nil
	}
	l.key = identity{names: l.cfg.Key, between: l.cfg.Between}
	for _, name := range l.cfg.Key {
		at := slices.Index(l.cfg.Asked, name)
		if at < 0 || len(l.cfg.Asked) != len(l.cfg.Key) {
			return nil, connector.Permanentf(nil, "a document lookup must join on exactly the key columns %q, but it joins on %q", l.cfg.Key, l.cfg.Asked)
		}
		l.key.columns = append(l.key.columns, at)
	}
	rows := newReader(l.cfg.Index, l.cfg.Schema)
	l.path = "/" + url.PathEscape(l.cfg.Index) + "/_mget?" + rows.only()
	docs, err := l.get(ctx, []byte(`{"ids":["weir"]}`), 1) // fails unless documents can be fetched by ID
	if err == nil {
		err = l.rejectFilteredAlias(ctx, cmp.Or(docs[0].Index, l.cfg.Index))
	}
	if err != nil {
		return nil, err
	}
	l.rows, l.existed = rows, true
	return rows.RowReader, nil
}

// Find fetches the documents of some keys.
func (l *asked) Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	for len(some) > 0 {
		n := min(len(some), questionKeys)
		if err := l.find(ctx, keys, some[:n], give); err != nil {
			return err
		}
		some = some[n:]
	}
	return nil
}

func (l *asked) find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	var of []int32
	text := append(make([]byte, 0, cap(l.text)), `{"ids":[`...)
	for _, key := range some {
		id, err := l.key.of(keys.Columns, int(key))
		if err != nil {
			continue // no document has such an id
		}
		if len(of) > 0 {
			text = append(text, ',')
		}
		text, of = jsonformat.AppendString(text, id), append(of, key)
	}
	if len(of) == 0 {
		return nil
	}
	l.text = append(text, "]}"...)
	docs, err := l.get(ctx, l.text, len(of))
	for i := range docs {
		if docs[i].Found {
			give(of[i], l.withKey(l.rows.of(&docs[i].document), keys, int(of[i])))
		}
	}
	return err
}

// withKey takes the key columns that a document stores only in its ID from the probe row.
func (l *asked) withKey(values [][]byte, keys *batch.Batch, row int) [][]byte {
	for i, name := range l.cfg.Asked {
		if at := l.cfg.Schema.Index(name); at >= 0 && values[at] == nil {
			values[at] = jsonformat.NewValueEncoder(&keys.Schema.Fields[i].Type).Append(nil, &keys.Columns[i], row)
		}
	}
	return values
}

// fetched is an element of a multi-get response.
type fetched struct {
	document
	Error *reason `json:"error"`
}

// get sends a multi-get request for n documents.
func (l *asked) get(ctx context.Context, request []byte, n int) ([]fetched, error) {
	answer, err := l.cfg.Server.ask(ctx, http.MethodPost, l.path, request)
	if err != nil {
		return nil, err
	}
	var a struct{ Docs []fetched }
	if err := json.Unmarshal(answer, &a); err != nil || len(a.Docs) != n {
		return nil, l.cfg.Server.unexpected(err, answer)
	}
	for _, d := range a.Docs {
		switch {
		case d.Error == nil:
		case d.Error.Type == indexNotFound:
			text := fmt.Sprintf("index %s not found; a lookup join requires an existing index or an alias of one index, and does not support data streams", l.cfg.Index)
			return nil, &connector.Fault{Text: text, Permanent: !l.existed}
		default:
			return nil, &connector.Fault{Text: fmt.Sprintf("index %s: %s", l.cfg.Index, d.Error), Permanent: d.Error.failsLookups()}
		}
	}
	return a.Docs, nil
}

// Refusal returns nil, because keys that are invalid IDs match nothing.
func (l *asked) Refusal(error) error { return nil }

// Close does nothing, because requests share their connections.
func (l *asked) Close() {}
