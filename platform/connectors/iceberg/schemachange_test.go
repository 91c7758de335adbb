package iceberg

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func field(id int, name string, required bool, of any) object {
	return object{"id": id, "name": name, "required": required, "type": of}
}

// setSchema gives table a.b another current schema, as another client of the catalog would.
func (s *server) setSchema(fields ...any) {
	s.edit(func(table object) {
		schemas := table["schemas"].([]any)
		table["schemas"] = append(schemas, object{"schema-id": len(schemas), "type": "struct", "fields": fields})
		table["current-schema-id"], table["last-column-id"] = len(schemas), 99
	})
}

const changingColumns = "id:int64,v:int64?,r:struct<x:int64?>?"

var (
	idField = field(1, "id", true, "long")
	vField  = field(2, "v", false, "long")
	xField  = field(4, "x", false, "long")
)

func rField(parts ...any) object {
	return field(3, "r", false, object{"type": "struct", "fields": parts})
}

func TestASinkStopsAtAnIncompatibleSchemaChange(t *testing.T) {
	for want, fields := range map[string][]any{
		`"v", which the sink writes, was dropped`:          {idField, rField(xField)},
		`"r.x", which the sink writes, was dropped`:        {idField, vField, rField(field(5, "y", false, "long"))},
		`"v" is now required, but the sink can write`:      {idField, field(2, "v", true, "long"), rField(xField)},
		`"more" is now required, but the sink does not`:    {idField, vField, rField(xField), field(5, "more", true, "long")},
		`"r.more" is now required, but the sink does not `: {idField, vField, rField(xField, field(5, "more", true, "long"))},
	} {
		server := newServer(t, "file://"+t.TempDir())
		s := sinkOf(t, Config{Catalog: server.catalog("a.b")}, changingColumns, "")
		txn := prepare(t, s, openWriter(t, s), 1, `{"id":1}`)
		var once sync.Once
		server.inject(func(r *http.Request) (int, bool) {
			if r.Method == http.MethodPost {
				once.Do(func() { server.setSchema(fields...) })
			}
			return 0, false
		})
		if err := s.Publish(t.Context(), txn); !errors.Is(err, errSchemaChanged) {
			t.Errorf("a change during the commit: %v", err)
		}
		if err := s.Publish(t.Context(), txn); !errors.Is(err, connector.ErrUnpublishable) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		server.setSchema(field(1, "id", false, "long"), field(2, "renamed", false, "long"), rField(xField), field(6, "optional", false, "long"))
		mustPublish(t, s, txn)
		same(t, "rows", visible(t, s, "id:int64?"), []string{`{"id":1}`})
	}
}

func TestASourceStopsIfAnotherColumnTakesAName(t *testing.T) {
	for want, fields := range map[string][]any{
		`column "v" was renamed or dropped`:   {idField, field(2, "old", false, "long"), field(5, "v", false, "long"), rField(xField)},
		`column "r.x" was renamed or dropped`: {idField, vField, rField(field(5, "x", false, "long"))},
	} {
		server := newServer(t, "file://"+t.TempDir())
		cfg := SourceConfig{Config: Config{Catalog: server.catalog("a.b")}, Streaming: true}
		put(t, sinkOf(t, cfg.Config, changingColumns, ""), 1, `{"id":1}`)
		r, err := openReader(t, cfg, changingColumns, nil)
		if err == nil {
			_, err = drain(t, r)
		}
		if err != nil {
			t.Fatal(err)
		}
		server.setSchema(fields...)
		_, running := drain(t, r)
		_, restarted := openReader(t, cfg, changingColumns, r.Position())
		for _, err := range []error{running, restarted} {
			if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		if _, err := openReader(t, cfg, "id:int64", r.Position()); err != nil {
			t.Errorf("without the column: %v", err)
		}
	}
}

func TestARestartedSinkDoesNotAddARenamedColumnAgain(t *testing.T) {
	for want, fields := range map[string][]any{
		`"v" was renamed to "w"`:     {idField, field(2, "w", false, "long"), rField(xField)},
		`"r.x" was renamed to "r.y"`: {idField, vField, rField(field(4, "y", false, "long"))},
	} {
		server := newServer(t, "file://"+t.TempDir())
		cfg := Config{Catalog: server.catalog("a.b"), AddColumns: true}
		put(t, sinkOf(t, cfg, changingColumns, ""), 1, `{"id":1}`)
		server.setSchema(fields...)
		_, err := sinkOf(t, cfg, changingColumns, "").Open(t.Context(), writerID)
		if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestASinkRequiresTheIdentifierFieldsAsItsKey(t *testing.T) {
	const columns = "id:int64,tenant:int64,v:int64"
	cfg := Config{Catalog: newServer(t, "file://"+t.TempDir()).catalog("a.b"), Key: []string{"id", "tenant"}}
	put(t, sinkOf(t, cfg, columns, ""), 1, `{"id":1,"tenant":1,"v":1}`)
	for key, accepted := range map[string]bool{"tenant id": true, "": true, "id": false, "id tenant v": false} {
		cfg.Key = strings.Fields(key)
		s := sinkOf(t, cfg, columns, "")
		_, tried := s.Try(t.Context())
		_, opened := s.Open(t.Context(), writerID)
		for _, err := range []error{tried, opened} {
			if (err == nil) != accepted || err != nil && !strings.Contains(err.Error(), "identifier fields are (id, tenant)") {
				t.Errorf("key (%s): got the error %v", key, err)
			}
		}
	}
}

func TestAnUpsertDoesNotClearAnotherWritersColumn(t *testing.T) {
	for omitted, narrow := range map[string]string{"v": "id:int64,r:struct<x:int64?,y:int64?>?", "r.y": changingColumns} {
		cfg := Config{Location: "file://" + t.TempDir(), Key: []string{"id"}}
		const wide = "id:int64,v:int64?,r:struct<x:int64?,y:int64?>?"
		other := sinkOf(t, cfg, wide, "")
		commitRows(t, other, 1, `{"id":1,"v":5,"r":{"y":6}}`)
		commitRows(t, other, 2, `{"id":2,"r":{"x":1}}`)
		cfg.ProtectColumns = true
		s := sinkOf(t, cfg, narrow, "")
		commitRows(t, s, 3, `{"id":2}`, `{"id":3}`)
		txn := prepare(t, s, openWriter(t, s), 4, `{"id":1}`)
		if err := s.Publish(t.Context(), txn); !errors.Is(err, connector.ErrUnpublishable) || !strings.Contains(err.Error(), `column "`+omitted+`"`) {
			t.Errorf("without %s: got the error %v", omitted, err)
		}
		s.cfg.ProtectColumns = false
		mustPublish(t, s, txn)
	}
}
