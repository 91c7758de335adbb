package elastic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// pageRows is the number of documents per response.
const pageRows = 2000

// ScanConfig configures a scan of an index.
type ScanConfig struct {
	Server *Server
	Index  string
	Schema *schema.Schema // of the result
	Key    []string       // fields that identify a document and determine the scan order
	// OnChange is the value of database.OnChangeField.
	OnChange connector.LostPolicy
}

// NewScan returns a source that connects when its split is opened.
func NewScan(cfg ScanConfig) *database.Scan {
	name := "index " + cfg.Index
	return &database.Scan{Table: name, Log: cfg.Server.Log, Count: 1, Time: batch.NoTime,
		Resumption: database.NewResumption(name, cfg.OnChange, nil, cfg.Schema.Names(), cfg.Key), Link: func() database.Ordered { return &ordered{cfg: &cfg} }}
}

// ordered reads documents page by page.
type ordered struct {
	cfg   *ScanConfig
	ctx   context.Context // of the current call of Next
	rows  *reader
	path  string
	query string            // the request body without its closing brace
	after []json.RawMessage // the last key whose documents have all been returned
	pages pager
	page  []document
	held  []document // those with the last key of the page, which can continue in the next one
	ended bool       // the current page is the last
	key   [][]byte
	tie   *tie // at which the scan resumed, or nil
}

// Open counts the documents and checks that all of them can be sorted by the key.
func (o *ordered) Open(ctx context.Context) (*database.RowReader, int64, error) {
	// Counting comes first, because the fields of unavailable shards would appear to be missing.
	total, err := o.count(ctx, `{"match_all":{}}`)
	if err != nil {
		return nil, 0, err
	}
	index := "/" + url.PathEscape(o.cfg.Index)
	answer, err := o.cfg.Server.ask(ctx, http.MethodGet, index+"/_field_caps?fields="+url.QueryEscape(strings.Join(o.cfg.Key, ",")+","+strings.Join(o.cfg.Key, ".keyword,")+".keyword"), nil)
	if err != nil {
		return nil, 0, err
	}
	var caps struct {
		Fields map[string]map[string]struct{ Aggregatable bool }
	}
	if err := json.Unmarshal(answer, &caps); err != nil {
		return nil, 0, o.cfg.Server.unexpected(err, answer)
	}
	sorted := func(field string) bool {
		for _, kind := range caps.Fields[field] {
			if !kind.Aggregatable {
				return false
			}
		}
		return len(caps.Fields[field]) > 0
	}
	var order, there []string
	for _, name := range o.cfg.Key {
		field := name
		if !sorted(field) {
			field += ".keyword"
		}
		if !sorted(field) {
			return nil, 0, connector.Permanentf(nil, "index %s has no sortable field %s: a key field must be a number, a date or a keyword", o.cfg.Index, name)
		}
		if types := slices.Sorted(maps.Keys(caps.Fields[field])); !sortTogether(types) {
			return nil, 0, connector.Permanentf(nil, "key field %s has different types in the indexes of %s (%s); read these indexes as separate tables", name, o.cfg.Index, strings.Join(types, ", "))
		}
		quoted := string(jsonformat.AppendString(nil, []byte(field)))
		order, there = append(order, `{`+quoted+`:"asc"}`), append(there, `{"exists":{"field":`+quoted+`}}`)
	}
	filter := `{"bool":{"filter":[` + strings.Join(there, ",") + `]}}`
	keyless, err := o.count(ctx, `{"bool":{"must_not":`+filter+`}}`)
	if err != nil {
		return nil, 0, err
	}
	if keyless > 0 {
		return nil, 0, connector.Permanentf(nil, "cannot read %d documents in index %s because they have no sortable value for the key %q; choose a key that every document has (keyword values longer than ignore_above count as missing)", keyless, o.cfg.Index, o.cfg.Key)
	}
	o.rows = newReader(o.cfg.Index, o.cfg.Schema)
	o.path = index + "/_search?" + o.rows.only() // filter_path would round numbers
	o.query = fmt.Sprintf(`{"size":%d,"query":%s,"sort":[%s]`, pageRows, filter, strings.Join(order, ","))
	return o.rows.RowReader, total, nil
}

// sortTogether reports whether the server can merge sorted results whose key field has these mapping types.
func sortTogether(types []string) bool {
	families := map[string]string{"long": "integer", "short": "integer", "byte": "integer", "half_float": "float", "constant_keyword": "keyword", "wildcard": "keyword"}
	family := func(t string) string { return cmp.Or(families[t], t) }
	return !slices.ContainsFunc(types, func(t string) bool { return family(t) != family(types[0]) })
}

// Ask positions the scan after a key.
func (o *ordered) Ask(_ context.Context, after []string, _, _ int) error {
	o.Close()
	o.after, o.page, o.held, o.ended, o.tie, o.pages = nil, nil, nil, false, nil, pager{scrolls: len(after) == 0}
	if len(after) > 0 && strings.HasPrefix(after[0], "{") && json.Unmarshal([]byte(after[0]), &o.tie) == nil {
		o.after = o.tie.After
		return nil
	}
	for _, text := range after {
		if !json.Valid([]byte(text)) {
			return connector.Permanentf(nil, "invalid position %q in index %s", text, o.cfg.Index)
		}
		o.after = append(o.after, json.RawMessage(text))
	}
	if len(after) > 0 && len(after) != len(o.cfg.Key) {
		return connector.Permanentf(nil, "the stored position %q does not match the key %q", after, o.cfg.Key)
	}
	return nil
}

// Next returns the next document.
func (o *ordered) Next() (values, key [][]byte, err error) {
	var d *document
	tied := false
	for d == nil || o.tie.covers(d) {
		for len(o.page) == 0 {
			if o.ended {
				return nil, nil, io.EOF
			}
			if err := o.turn(); err != nil {
				return nil, nil, err
			}
		}
		d, o.page = &o.page[0], o.page[1:]
		if tied = len(o.page) > 0 && sameKey(d.Sort, o.page[0].Sort); !tied {
			o.after = d.Sort
		}
	}
	o.key = o.key[:0]
	for _, at := range d.Sort {
		o.key = append(o.key, at)
	}
	if tied {
		o.key[0], err = (&tie{o.after, d.Sort, d.name()}).encode()
	}
	return o.rows.of(d), o.key, err
}

// turn fetches the next page.
func (o *ordered) turn() error {
	answer, err := o.requestPage()
	if err != nil {
		return err
	}
	var a struct {
		ScrollID string `json:"_scroll_id"`
		TimedOut bool   `json:"timed_out"`
		Shards   shards `json:"_shards"`
		Hits     struct{ Hits []document }
	}
	if err := json.Unmarshal(answer, &a); err != nil {
		return o.cfg.Server.unexpected(err, answer)
	}
	if o.pages.scrollID = a.ScrollID; a.TimedOut {
		return &connector.Fault{Text: "the search of index " + o.cfg.Index + " timed out"}
	}
	if err := a.Shards.complete(o.cfg.Index); err != nil {
		return err
	}
	o.page, o.ended = append(o.held, a.Hits.Hits...), len(a.Hits.Hits) < pageRows
	sortTies(o.page)
	if o.ended {
		return nil
	}
	// The documents with the last key are sorted with the next page. Without a scroll, that page repeats them.
	last := o.page[len(o.page)-1].Sort
	end := slices.IndexFunc(o.page, func(d document) bool { return sameKey(d.Sort, last) })
	tied := o.page[end:]
	if o.page = o.page[:end]; o.pages.scrolls {
		o.held = tied
	}
	if len(tied) >= pageRows {
		return connector.Permanentf(nil, "at least %d documents in index %s have the same key (%s); choose a key that is unique", pageRows, o.cfg.Index, last)
	}
	return nil
}

func sameKey(a, b []json.RawMessage) bool {
	return slices.EqualFunc(a, b, func(x, y json.RawMessage) bool { return bytes.Equal(x, y) })
}

// count returns the number of documents that match a query.
func (o *ordered) count(ctx context.Context, query string) (int64, error) {
	answer, err := o.cfg.Server.ask(ctx, http.MethodPost, "/"+url.PathEscape(o.cfg.Index)+"/_count", []byte(`{"query":`+query+`}`))
	if err != nil {
		return 0, err
	}
	var a struct {
		Count  int64  `json:"count"`
		Shards shards `json:"_shards"`
	}
	if err := json.Unmarshal(answer, &a); err != nil {
		return 0, o.cfg.Server.unexpected(err, answer)
	}
	return a.Count, a.Shards.complete(o.cfg.Index)
}

// Interrupt sets the context for subsequent calls of Next.
func (o *ordered) Interrupt(ctx context.Context) (stop func() bool) {
	o.ctx = ctx
	return func() bool { return true }
}
