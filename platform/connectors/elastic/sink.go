package elastic

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// SinkConfig configures a Sink.
type SinkConfig struct {
	Server    *Server
	Index     string // a pattern
	Schema    *schema.Schema
	Key       []string // the columns that form document IDs; if nil, each row is a new document
	Between   string   // the key delimiter
	BatchSize int      // the request size in bytes
	Guarantee connector.Guarantee

	RejectNonFinite bool // see finiteField
	SingleIndex     bool // see singleIndexField
	Marks           bool // see marksField
}

// Sink writes documents.
type Sink struct {
	*database.Sink
	cfg *SinkConfig
}

// NewSink returns a sink that connects when it is first used.
func NewSink(cfg SinkConfig) (*Sink, error) {
	to, err := newAddresser(&cfg, cfg.Schema)
	if err != nil {
		return nil, err
	}
	newLink := func() database.Link {
		if cfg.Marks && cfg.Guarantee == connector.ExactlyOnce {
			return markedLink{&link{cfg: &cfg}}
		}
		return &link{cfg: &cfg}
	}
	s, err := database.NewSink(database.SinkConfig{Table: "index " + cfg.Index, Schema: cfg.Schema, Key: cfg.Key, Guarantee: cfg.Guarantee, Log: cfg.Server.Log,
		Link: newLink, NewValidator: to.newValidator})
	return &Sink{s, &cfg}, err
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	hooks := s.Sink.Hooks()
	hooks.Try = s.Try
	return hooks
}

// Try implements connector.SinkHooks.Try.
func (s *Sink) Try(ctx context.Context) (saw string, err error) {
	server, err := s.cfg.Server.greet(ctx)
	if err != nil {
		return "", err
	}
	p, err := parsePattern(s.cfg.Index, s.cfg.Schema)
	if err != nil || !p.fixed() {
		return server + " is reachable", err
	}
	_, err = s.cfg.Server.ask(ctx, http.MethodHead, "/"+url.PathEscape(p.text), nil)
	switch code := codeOf(err); {
	case code == http.StatusNotFound:
		return fmt.Sprintf("%s is reachable; index %s will be created with its first document", server, p.text), nil
	case code == http.StatusForbidden:
		return server + " is reachable", nil // an API key may be allowed to write to an index but not to inspect it
	}
	return fmt.Sprintf("%s is reachable and has index %s", server, p.text), err
}

// partBits is the number of version bits that distinguish the parts of a transaction.
const partBits = 20

// link writes the rows of a sink without transactions. A document's ID is derived from its row and its version from the
// transaction's number, so a stale write has no effect.
type link struct {
	database.NoTransactions
	cfg     *SinkConfig
	known   bool
	version uint64 // 0 if rows are visible immediately and have no version
	prefix  []byte // of the ids of rows without a key
}

// Open checks that the server is reachable, unless that is already known.
func (l *link) Open(ctx context.Context) error {
	if l.known {
		return nil
	}
	_, err := l.cfg.Server.greet(ctx)
	l.known = err == nil
	return err
}

// Close makes the next Open check the server again.
func (l *link) Close() { l.known = false }

// Number implements database.Repeatable.
func (l *link) Number(t *connector.Transaction, part int) {
	l.version = t.Serial()<<partBits | uint64(part)
	writer := sha256.Sum256([]byte(t.Writer.String()))
	l.prefix = append(hex.AppendEncode(l.prefix[:0], writer[:8]), '-')
	l.prefix = append(strconv.AppendUint(l.prefix, t.Checkpoint, 36), '-')
	l.prefix = append(strconv.AppendInt(l.prefix, int64(part), 36), '-')
}

// Plan resolves the columns of the key and of the index name.
func (l *link) Plan(_ context.Context, rows *schema.Schema) (database.Statements, error) {
	to, err := newAddresser(l.cfg, rows)
	if err != nil {
		return nil, connector.Permanentf(err, "index %s: %v", l.cfg.Index, err)
	}
	s := &statements{link: l, addresser: to, encoder: jsonformat.NewEncoder(rows).KeepFractions(), path: "/_bulk" + answerOnly, stamped: rows.Index(timestamp) >= 0}
	if to.index.fixed() {
		s.path = "/" + url.PathEscape(to.index.text) + s.path
	}
	return s, nil
}

var errTooLarge = errors.New("the document exceeds the server's request size limit (http.max_content_length)")
