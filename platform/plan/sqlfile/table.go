package sqlfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// table is a table of CREATE TABLE, or a topic.
type table struct {
	query.Table
	definition *syntax.CreateTable
	bound      bool
	kept       string         // the connector that reads checkpointed data; empty for other tables
	where      map[string]any // its options
	options    map[string]string
	time       *expr.Node // event time over the columns that are read
	watermarks watermarkOptions
	isolated   *bool // the isolateOption, if it is set

	connector *connector.Connector // nil for a topic without CREATE TABLE
	with      map[string]string    // its options, under its own names
	metadata  map[string]metadata  // by column
	folders   []string             // the partition columns, which are stored in directory names
	replaces  []string             // the upsert key, or nil
	needs     []string             // the columns that its connector requires

	namesUTC    bool // its server time zone is explicitly UTC
	storesUTC   bool // see checkInstants
	inLocalZone bool // it is read by a script whose time zone is not UTC
	readsToEnd  bool // an ad hoc batch query reads it, so a stream is bounded by default

	strict bool
	warn   func(at syntax.Node, message, hint string)

	sinkParallelism int // 0 selects the pipeline's
	// sinkDefinition is set for a table of a catalog, and catalogSink once INSERT INTO has used it.
	sinkDefinition *syntax.CreateTable
	catalogSink    *table

	rounded  []string                        // the columns whose values an INSERT statement can round
	padded   map[string]bool                 // by column; see notePadding
	compared map[string]collation.Dependency // by column
}

// Follower is a StateCatalog whose views can be read as changelogs instead of snapshots.
type Follower interface{ FollowsViews() bool }

// Table implements query.Catalog.
func (r *reader) Table(name string) (*query.Table, error) {
	t, ok := r.tables[name]
	if !ok {
		if r.topics == nil {
			return nil, nil
		}
		t = &table{bound: true}
		var err error
		found := false
		if kept, ok := r.topics.(StateCatalog); ok {
			if t.Columns, t.Key, found, err = kept.View(name); found {
				t.kept, t.where, t.Bounded = connectors.View, map[string]any{"view": name}, true
				for i := range t.Columns {
					setNativeType(&t.Columns[i], t.Columns[i].NativeType)
				}
				if f, ok := r.topics.(Follower); ok && f.FollowsViews() {
					t.kept, t.Bounded, t.Changes, t.Key = viewsource.Name, false, true, nil
				}
			}
		}
		if err == nil && !found {
			t.options = map[string]string{"connector": "topic", "topic": name}
			if t.Columns, found, err = r.topics.Columns(name); !found {
				return nil, err
			}
			if keyed, ok := r.topics.(KeyedTopics); ok {
				t.Key = keyed.Key(name)
				t.replaces, t.Changes = t.Key, len(t.Key) > 0
			}
		}
		if err != nil {
			return nil, err
		}
		t.Name = name
		t.Source = t
		r.tables[name] = t
	}
	if err := r.bindForUse(t); err != nil {
		return nil, err
	}
	return &t.Table, nil
}

// With implements query.Catalog. It returns the table with the given options under a new name, because it is a separate
// source.
func (r *reader) With(name syntax.Name, options []syntax.Option) (*query.Table, error) {
	t, err := r.with(name, options)
	if err != nil {
		return nil, err
	}
	if refused := t.checkHint(options, false); refused != nil {
		return nil, refused
	}
	return &t.Table, nil
}

// ByClock implements query.Catalog. It returns a copy of the table whose time attribute is processing time. The copy is
// a separate source from the table that uses event time.
func (r *reader) ByClock(t *query.Table) *query.Table {
	name := t.Name + "_by_clock"
	if known := r.tables[name]; known != nil {
		return &known.Table
	}
	for _, old := range slices.Concat(r.gone, slices.Collect(maps.Values(r.tables))) {
		if &old.Table != t {
			continue
		}
		own := *old
		now, err := expr.Call("PROCTIME", "")
		if err == nil {
			// Rows that arrive within the same millisecond are not late.
			own.Watermark, err = expr.Call("-", "", now, expr.Literal(sqltype.Of(sqltype.Millis), expr.Constant{Int: 1000}))
		}
		if err != nil {
			panic(err) // both functions exist
		}
		own.Name, own.Time, own.time = name, "", now
		r.tables[name] = &own
		return &own.Table
	}
	return t
}

func (r *reader) with(name syntax.Name, options []syntax.Option) (*table, error) {
	old := r.tables[name.Text]
	if old == nil || old.definition == nil {
		return nil, refuse(name, "define the table with CREATE TABLE", "the OPTIONS hint requires a table definition; it cannot be applied directly to a topic")
	}
	d := *old.definition
	d.Options = slices.Clone(d.Options)
	texts := make([]string, len(options))
	for i, o := range options {
		texts[i] = o.Key + "\x00" + o.Value
		d.Options = append(slices.DeleteFunc(d.Options, func(was syntax.Option) bool { return was.Key == o.Key }), o)
	}
	slices.Sort(texts)
	digest := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	own := name.Text + "_" + hex.EncodeToString(digest[:4])
	d.Name = []syntax.Name{{Span: name.Span, Text: own}}
	if r.tables[own] == nil {
		r.tables[own] = &table{definition: &d}
	}
	if err := r.bindForUse(r.tables[own]); err != nil {
		return nil, err
	}
	return r.tables[own], nil
}

// State implements query.Stateful.
func (r *reader) State(pipeline, operator, at string) (*query.Table, error) {
	kept, ok := r.topics.(StateCatalog)
	if !ok {
		return nil, errors.New("STATE is available only in weir sql")
	}
	fields, err := kept.State(pipeline, operator, at)
	if err != nil {
		return nil, err
	}
	digest := sha256.Sum256([]byte(pipeline + "\x00" + operator + "\x00" + at))
	name := "state_" + hex.EncodeToString(digest[:4])
	if r.tables[name] == nil {
		t := &table{bound: true, kept: connectors.State, where: map[string]any{"pipeline": pipeline, "operator": operator, "at": at}}
		t.Name, t.Columns, t.Bounded, t.Source = name, fields, true, t
		r.tables[name] = t
	}
	return &r.tables[name].Table, nil
}

// Names implements query.Catalog.
func (r *reader) Names() []string {
	var out []string
	for name := range r.tables {
		out = append(out, name)
	}
	if r.topics != nil {
		out = append(out, r.topics.Names()...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (r *reader) target(name syntax.Name) (*table, *syntax.Error) {
	found, err := r.Table(name.Text)
	if refused, ok := errors.AsType[*syntax.Error](err); ok {
		return nil, refused
	}
	if err != nil || found == nil {
		return nil, refuse(name, r.UnknownHint(name.Text, r.Names()), "unknown table %s", name.Text)
	}
	return r.tables[name.Text], nil
}

// bind resolves the definition of a table, once.
func (r *reader) bind(t *table) error {
	if t.bound {
		return nil
	}
	d := t.definition
	t.Name, t.Source, t.options, t.metadata = last(d.Name), t, map[string]string{}, map[string]metadata{}
	scope := tableScope{}
	for _, c := range d.Columns {
		f := query.Field{Name: c.Name.Text}
		if scope[f.Name] != nil {
			return refuse(c.Name, "", "column %s is specified more than once", f.Name)
		}
		if c.Value == nil {
			typ, err := scalar.Type(c.Type)
			if err != nil {
				return err
			}
			f.Type = typ
			setNativeType(&f, nativeTypeOf(c))
			scope[f.Name] = expr.Column(f.Name, typ)
			if c.Metadata != "" {
				t.metadata[f.Name] = metadata{c.Metadata, c.Virtual}
			}
		}
		t.Columns = append(t.Columns, f)
	}
	b := r.scalarBinder(scope)
	b.Functions = r.valueOf
	for i, c := range d.Columns {
		if c.Value == nil {
			continue
		}
		n, err := b.Bind(c.Value)
		if err != nil {
			return err
		}
		t.Columns[i].Value, t.Columns[i].Type = n, n.Type
	}
	for i, c := range d.Columns { // computed columns are expressions over the physical ones
		if c.Value != nil {
			scope[c.Name.Text] = t.Columns[i].Value
		}
	}
	for _, k := range d.Key {
		if scope[k.Text] == nil {
			return refuse(k, "", "unknown column %s in PRIMARY KEY", k.Text)
		}
		t.Key = append(t.Key, k.Text)
		if !hasNullableKey(d) {
			t.field(k.Text).Type.Nullable = false
		}
	}
	for _, f := range d.Folders {
		if t.field(f.Text) == nil || t.field(f.Text).Value != nil {
			return refuse(f, nearest.Suggest(f.Text, scope.names()), "unknown column %s in PARTITIONED BY", f.Text)
		}
		t.folders = append(t.folders, f.Text)
		t.metadata[f.Text] = metadata{of: "folder"}
	}
	if w := d.Watermark; w != nil {
		if err := r.watermark(t, b, scope, w); err != nil {
			return err
		}
	}
	for _, o := range d.Options {
		t.options[o.Key] = o.Value
	}
	t.bound, t.strict, t.warn = true, r.options.strict, r.warnOnce
	_, adHoc := r.topics.(StateCatalog)
	t.readsToEnd = adHoc && r.batchScript
	if err := t.connect(d); err != nil {
		return err
	}
	return t.applyServerZone()
}

// bindForUse binds a table that is read or written. A table that is only described, or copied with LIKE,
// does not need columns.
func (r *reader) bindForUse(t *table) error {
	if err := t.checkCapturable(); err != nil {
		return err
	}
	if err := r.bind(t); err != nil || t.definition == nil || len(t.read()) > 0 {
		return err
	}
	return refuse(t.definition, "list the columns after the table name, such as (id BIGINT, name STRING)", "table %s has no physical columns, and its connector cannot infer them", t.Name)
}

func (r *reader) watermark(t *table, b *scalar.Binder, scope tableScope, w *syntax.Watermark) error {
	at := scope[w.Column.Text]
	if at == nil {
		return refuse(w.Column, nearest.Suggest(w.Column.Text, scope.names()), "unknown column %s", w.Column.Text)
	}
	if !at.Type.Kind.Instant() {
		return refuse(w.Column, "declare the column as TIMESTAMP(3) or TIMESTAMP_LTZ(3)", "a watermark requires a timestamp column, but %s has type %s", w.Column.Text, at.Type.Plain())
	}
	mark, err := b.Bind(w.Value)
	if err != nil {
		return err
	}
	if mark.Type.Kind != at.Type.Kind {
		return refuse(w.Value, "", "the watermark expression has type %s, but column %s has type %s", mark.Type.Plain(), w.Column.Text, at.Type.Plain())
	}
	mark = WithMinimumDelay(mark, at)
	t.Time, t.time, t.Watermark = w.Column.Text, at, mark
	return nil
}

// tableScope contains the columns of a table that is being defined. A computed column resolves to its expression.
type tableScope map[string]*expr.Node

func (s tableScope) names() []string {
	var out []string
	for n := range s {
		out = append(out, n)
	}
	slices.Sort(out)
	return out
}

// Column implements scalar.Scope.
func (s tableScope) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	n := s[parts[0].Text]
	if n == nil {
		return nil, refuse(parts[0], nearest.Suggest(parts[0].Text, s.names()), "unknown column %s", parts[0].Text)
	}
	return new(scalar.Binder).Fields(n, parts[1:])
}

// metadata describes a column that reads the metadata of records.
type metadata struct {
	of      string
	virtual bool // read-only
}

// read returns the columns that are not computed, starting with those of the record value.
func (t *table) read() []query.Field {
	out := slices.DeleteFunc(slices.Clone(t.Columns), func(f query.Field) bool { return f.Value != nil })
	slices.SortStableFunc(out, func(a, b query.Field) int {
		return cmp.Compare(len(t.metadata[a.Name].of), 0) - cmp.Compare(len(t.metadata[b.Name].of), 0)
	})
	return out
}

// written returns the writable columns among those of read.
func (t *table) written() []query.Field { return t.writable(t.read()) }

// taken is like written, but in the column order of INSERT INTO.
func (t *table) taken() []query.Field { return t.writable(slices.Clone(t.Columns)) }

func (t *table) writable(fields []query.Field) []query.Field {
	return slices.DeleteFunc(fields, func(f query.Field) bool { return f.Value != nil || t.metadata[f.Name].virtual })
}

func (t *table) field(name string) *query.Field {
	for i := range t.Columns {
		if t.Columns[i].Name == name {
			return &t.Columns[i]
		}
	}
	return nil
}
