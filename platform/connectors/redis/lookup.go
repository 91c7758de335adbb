package redis

import (
	"context"
	"errors"
	"slices"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// LookupConfig configures a lookup of hashes.
type LookupConfig struct {
	Server Server
	Schema *schema.Schema // of the result; each column is a field or a key column
	Prefix string
	Key    []string // the key columns in the order of hash names
	Asked  []string // the key columns in the order of the probe batch

	CheckNames bool
}

// NewLookup returns a lookup that connects when it is first used.
func NewLookup(cfg LookupConfig) *database.Lookup {
	return &database.Lookup{Table: "hashes " + cfg.Prefix + "…", Log: cfg.Server.Log, Link: &hashLookup{cfg: cfg}}
}

// hashLookup implements database.LookupConn.
type hashLookup struct {
	cfg       LookupConfig
	client    *client
	rows      *database.RowReader
	key       []int // for each key column, its index in the probe batch
	fromProbe []int // for each result column, its index in the probe batch, or -1
	values    [][]byte
	invalid   error // why the current key has no row
}

// hashField decodes a column, and fails if the current key is invalid. Only the probing row then fails.
type hashField struct {
	*decoder
	lookup *hashLookup
}

var errNotAHash = errors.New("the Redis key exists but is not a hash")

// Append implements the decoder of a database.RowReader.
func (f hashField) Append(to *frame.ColumnBuilder, text []byte) error {
	if f.lookup.invalid != nil {
		return f.lookup.invalid
	}
	return f.decoder.Append(to, text)
}

// Open connects unless the lookup is connected.
func (l *hashLookup) Open(ctx context.Context, _ *schema.Schema) (rows *database.RowReader, err error) {
	if l.rows == nil {
		err = l.plan()
	}
	if err == nil && !l.client.usable() {
		l.client, err = l.cfg.Server.connect(ctx)
	}
	return l.rows, err
}

func (l *hashLookup) plan() error {
	for _, name := range l.cfg.Key {
		at := slices.Index(l.cfg.Asked, name)
		if at < 0 || len(l.cfg.Asked) != len(l.cfg.Key) {
			return connector.Permanentf(nil, "the join condition of a hash lookup must use all of the key columns %q and no others, but the condition uses %q", l.cfg.Key, l.cfg.Asked)
		}
		l.key = append(l.key, at)
	}
	l.rows = database.NewRowReader("redis:"+l.cfg.Prefix, l.cfg.Schema, nil)
	for i := range l.cfg.Schema.Fields {
		f := &l.cfg.Schema.Fields[i]
		l.fromProbe = append(l.fromProbe, slices.Index(l.cfg.Asked, f.Name))
		l.rows.Columns = append(l.rows.Columns, hashField{newDecoder(&f.Type), l})
	}
	l.values = make([][]byte, len(l.fromProbe))
	return nil
}

// Find reads the hashes of some keys in one pipeline.
func (l *hashLookup) Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	return l.client.call(ctx, func() error {
		pipe, hashes := l.client.Pipeline(), make([]*goredis.MapStringStringCmd, len(some))
		for i, key := range some {
			hashes[i] = pipe.HGetAll(ctx, string(appendKey([]byte(l.cfg.Prefix), keys.Columns, l.key, int(key))))
		}
		if _, err := pipe.Exec(ctx); err != nil && !isWrongType(err) {
			return err
		}
		for i, key := range some {
			fields, err := hashes[i].Result()
			switch l.invalid = nil; {
			case isWrongType(err):
				l.invalid = errNotAHash
			case err != nil:
				return err
			case len(fields) == 0 || l.belongsToAnother(fields, keys, int(key)):
				continue
			}
			values := l.row(fields, keys, int(key))
			if l.invalid == nil && l.cfg.CheckNames {
				l.invalid = checkNames(l.cfg.Schema, values, fields)
			}
			give(key, values)
		}
		return nil
	})
}

func isWrongType(err error) bool {
	code, _ := reply(err)
	return code == "WRONGTYPE"
}

// belongsToAnother reports whether a hash stores a different key that has the same name.
func (l *hashLookup) belongsToAnother(fields map[string]string, keys *batch.Batch, row int) bool {
	if !ambiguous(keys.Columns, l.key, row) {
		return false
	}
	stored, wanted := make([]string, len(l.key)), make([]string, len(l.key))
	for i, at := range l.key {
		stored[i], wanted[i] = fields[l.cfg.Key[i]], string(scalar.AppendText(nil, &keys.Columns[at], row))
	}
	return !slices.Equal(stored, wanted) && strings.Join(stored, ":") == strings.Join(wanted, ":")
}

// row returns the values of the result columns. They are valid until the next call.
func (l *hashLookup) row(fields map[string]string, keys *batch.Batch, row int) [][]byte {
	for i, at := range l.fromProbe {
		value, stored := fields[l.cfg.Schema.Fields[i].Name]
		switch {
		case at >= 0 && !keys.Columns[at].Null(row): // the hash's name, not a field, determines a key column
			l.values[i] = scalar.AppendText([]byte{}, &keys.Columns[at], row)
		case stored:
			l.values[i] = []byte(value)
		default:
			l.values[i] = nil
		}
	}
	return l.values
}

// Refusal returns nil, because every string is a valid key.
func (l *hashLookup) Refusal(error) error { return nil }

// Close disconnects.
func (l *hashLookup) Close() { l.client.close() }
