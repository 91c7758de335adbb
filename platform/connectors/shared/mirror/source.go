package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// Database is the source of a mirror. Its methods are not called concurrently, except for Inform.
type Database interface {
	// List returns a fingerprint of each table's definition, by name, in few round trips.
	List(ctx context.Context) (map[string]string, error)
	// Describe looks up tables, and omits any that no longer exist.
	Describe(ctx context.Context, tables []Member) (map[string]Found, error)
	// OpenLog starts reading tables, at positions that need not be checkpointed.
	OpenLog(ctx context.Context, tables []Member) (connector.LogReader, error)
	// Inform reports the log's part of a committed position.
	Inform(ctx context.Context, log connector.Position) error
	// Release lets the database discard its log, because no table is left to read.
	Release(ctx context.Context) error
	Close()
}

// Member is a table as a mirror has read it so far.
type Member struct {
	*Table
	// After is the table's position, or only the log's part of it if the table joins the log. It is nil if the log is new.
	After     connector.Position
	Requested int64  // see connector.ResyncRequest
	Rules     *Rules // can be nil
	// Drain is set if Table is no longer the current definition; see cdc.Table.Draining.
	Drain *Drain
	// OnAlter is called by the log reader before it returns changes that may require another definition.
	OnAlter func()
}

// Found is the current definition of a table. Its columns have no IDs.
type Found struct {
	Table
	// Origin and Numbers identify the table and each column, if the database has such identifiers.
	Origin  string
	Numbers []int
	// Renamed otherwise maps the previous names of columns to their new names, or to "" if they were dropped.
	Renamed map[string]string
	Parents []string // the tables that it references
	Rules   *Rules   // can be nil
	Problem string   // why its changes cannot be read
}

// SourceOptions are the values of SourceFields.
type SourceOptions struct {
	Schema, Types string
	OnDataLost    connector.LostPolicy
	Values        connector.Values // all options
	Owner         string           // see connector.SourceHooks.Own

	include, exclude *regexp.Regexp
}

func (o *SourceOptions) selects(table string) bool {
	own := strings.TrimSuffix(table, "_pending") == database.MarksField.Default || strings.HasPrefix(table, "weir_mirror_")
	return !own && o.include.MatchString(table) && !o.exclude.MatchString(table)
}

// ValueType returns the type of a column's values in events, given the type that SQL would infer.
func (o *SourceOptions) ValueType(t schema.Type) schema.Type {
	temporal := t.Kind == schema.Date32 || t.Kind == schema.Time || t.Kind == schema.DateTime || t.Kind == schema.Timestamp
	switch {
	case temporal && o.Types != TypedTimes, o.Types == NativeTypes && (t.Kind == schema.List || t.Kind == schema.Decimal):
		return schema.Of(schema.Utf8).Null()
	case t.Kind == schema.List:
		return schema.ListOf(o.ValueType(*t.Elem)).Null()
	}
	return t.Null()
}

func readOptions(spec connector.Spec, v connector.Values) (o SourceOptions, err error) {
	o = SourceOptions{Values: v, Schema: v.Text(SchemaField.Name), Types: v.Text(TypesField.Name), OnDataLost: connector.LostPolicy(v.Text("on_data_lost"))}
	if o.include, err = regexp.Compile("^(?s:" + cmp.Or(v.Text("include"), ".*") + ")$"); err != nil {
		return o, spec.Fault("include", "%v", err)
	}
	if o.exclude, err = regexp.Compile("^(?s:" + v.Text("exclude") + ")$"); err != nil {
		return o, spec.Fault("exclude", "%v", err)
	}
	return o, nil
}

// SourceKind returns the source of a mirror connector. open must not connect.
func SourceKind(spec connector.Spec, address database.URL, open func(database.Server, *SourceOptions) Database) *connector.SourceKind {
	read := func(v connector.Values) (server database.Server, o SourceOptions, err error) {
		if server, err = address.Read(spec, v); err == nil {
			o, err = readOptions(spec, v)
		}
		return server, o, err
	}
	return &connector.SourceKind{
		Spec: spec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			_, _, err := read(v)
			if err == nil && rows != nil && !rows.Equal(Events) {
				err = spec.Fault(SchemaField.Name, "a mirror cannot be declared as a table; use CREATE DATABASE … AS DATABASE")
			}
			return connector.SourceTraits{Columns: Events, Needs: Events.Names()}, err
		},
		LogKey: func(v connector.Values) string {
			return fmt.Sprintf("%q %q\n", v.Text("url"), v.Text(SchemaField.Name))
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, _ *schema.Schema) (connector.Source, error) {
			server, o, err := read(v)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			server.Use(env)
			return &source{options: &o, db: open(server, &o), log: env.Log}, nil
		},
	}
}

// source emits the events of all tables. It has one split.
type source struct {
	options  *SourceOptions
	db       Database
	log      *slog.Logger
	requests []connector.ResyncRequest
}

const changesSplit = "changes"

// Hooks implements connector.HookProvider.
func (s *source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Own: s.Own, RequestResync: s.RequestResync, OpenLog: s.OpenLog}
}

func (s *source) Own(owner string) { s.options.Owner = owner }

func (s *source) RequestResync(requests []connector.ResyncRequest) { s.requests = requests }

// requested returns the ID of the latest request for a table.
func (s *source) requested(table string) (id int64) {
	for _, r := range s.requests {
		if r.Table == "" || r.Table == table {
			id = max(id, r.ID)
		}
	}
	return id
}

func (*source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: changesSplit}}, nil
}

func (s *source) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	r, err := s.OpenLog(ctx, []connector.LogTable{{Source: s, After: after}})
	if err != nil {
		return nil, err
	}
	return cdc.SingleTable{LogReader: r}, nil
}

func (s *source) OpenLog(ctx context.Context, tables []connector.LogTable) (connector.LogReader, error) {
	if len(tables) != 1 {
		return nil, connector.InvalidConfig(errors.New("two mirrors cannot share a connection"))
	}
	r := &reader{source: s, events: NewEncoder(), failed: map[string]time.Time{}, encoder: &positionEncoder{}}
	var err error
	if r.logAt, r.tables, err = decodePosition(tables[0].After); err != nil {
		return nil, connector.InvalidConfig(fmt.Errorf("invalid position of a mirror: %w", err))
	}
	r.tables.moveTo(s.options.Values.Text(DestinationField.Name))
	if err := r.reopen(ctx); err != nil {
		return nil, err
	}
	r.watch(ctx)
	return r, nil
}

func (s *source) Inform(ctx context.Context, at map[string]connector.Position) error {
	var p struct {
		Log json.RawMessage `json:"log"`
	}
	if at[changesSplit] == nil {
		return nil
	}
	if err := json.Unmarshal(at[changesSplit], &p); err != nil || p.Log == nil {
		return err
	}
	return s.db.Inform(ctx, connector.Position(p.Log))
}

func (s *source) Close() error {
	s.db.Close()
	return nil
}
