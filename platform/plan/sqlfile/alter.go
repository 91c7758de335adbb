package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// lastingHint is the hint for a script that alters an object that it has not created.
const lastingHint = "to change a persistent table or view, run the statement in a script that contains no query: weir sql -e \"…\""

// alter changes a table or a view of the script.
func (r *reader) alter(s *syntax.Alter) *syntax.Error {
	name := s.Name[len(s.Name)-1]
	if s.Materialized {
		return refuse(s, "run the statement separately with weir sql, or edit the name in the file", "ALTER MATERIALIZED VIEW is not supported in a query or a pipeline")
	}
	if v := r.views[name.Text]; v != nil && s.View && !v.Materialized {
		next, err := AlteredView(v, s)
		if err != nil {
			return err
		}
		delete(r.views, name.Text)
		r.views[last(next.Name)] = next
		_, err = r.declaredView(next, true)
		return err
	}
	t := r.tables[name.Text]
	switch {
	case !s.View && t != nil && t.definition != nil:
		next, err := Altered(t.definition, s)
		if err != nil {
			return err
		}
		r.forget(name.Text)
		r.tables[last(next.Name)] = &table{definition: next}
		return nil
	case s.IfPresent:
		return nil
	case s.View:
		return refuse(name, lastingHint, "view %s is not defined in this script", name.Text)
	}
	return refuse(name, lastingHint, "table %s is not defined in this script", name.Text)
}

// AlteredView applies ALTER VIEW to a view.
func AlteredView(v *syntax.CreateView, s *syntax.Alter) (*syntax.CreateView, *syntax.Error) {
	next := *v
	switch c := s.Change.(type) {
	case *syntax.Rename:
		next.Name = []syntax.Name{c.To}
	case *syntax.Ask:
		next.Columns, next.Options, next.Query, next.Text = nil, nil, c.Query, c.Text
	default:
		return nil, refuse(s, "a view can only be renamed or given a new query; other changes apply only to tables", "%s is a view", last(v.Name))
	}
	return &next, nil
}

// Altered applies ALTER TABLE to a table. The result is validated when it is bound.
func Altered(t *syntax.CreateTable, s *syntax.Alter) (*syntax.CreateTable, *syntax.Error) {
	next := *t
	next.Columns, next.Key, next.Folders, next.Options = slices.Clone(t.Columns), slices.Clone(t.Key), slices.Clone(t.Folders), slices.Clone(t.Options)
	a := &altering{&next}
	switch c := s.Change.(type) {
	case *syntax.Rename:
		if c.Column == nil {
			next.Name = []syntax.Name{c.To}
			return &next, nil
		}
		return &next, a.rename(*c.Column, c.To)
	case *syntax.Put:
		return &next, a.put(c)
	case *syntax.Take:
		return &next, a.take(s, c)
	case *syntax.SetOptions:
		return &next, a.set(c)
	}
	return nil, refuse(s, "", "ALTER TABLE does not support this action")
}

// altering is a table that is being changed.
type altering struct{ *syntax.CreateTable }

func (a *altering) at(name string) int {
	return slices.IndexFunc(a.Columns, func(c syntax.ColumnDefinition) bool { return c.Name.Text == name })
}

func (a *altering) column(name syntax.Name) (int, *syntax.Error) {
	if at := a.at(name.Text); at >= 0 {
		return at, nil
	}
	var names []string
	for _, c := range a.Columns {
		names = append(names, c.Name.Text)
	}
	return 0, refuse(name, nearest.Suggest(name.Text, names), "table %s has no column %s", last(a.Name), name.Text)
}

func (a *altering) rename(from, to syntax.Name) *syntax.Error {
	at, err := a.column(from)
	if err != nil {
		return err
	}
	if a.at(to.Text) >= 0 {
		return refuse(to, "", "table %s already has a column named %s", last(a.Name), to.Text)
	}
	a.Columns[at].Name.Text = to.Text
	for _, list := range [][]syntax.Name{a.Key, a.Folders} {
		for i := range list {
			if list[i].Text == from.Text {
				list[i].Text = to.Text
			}
		}
	}
	return nil
}

func (a *altering) put(c *syntax.Put) *syntax.Error {
	for i, column := range c.Parts.Columns {
		at := a.at(column.Name.Text)
		switch {
		case !c.Instead && at >= 0:
			return refuse(column.Name, "use MODIFY", "table %s already has a column named %s", last(a.Name), column.Name.Text)
		case c.Instead:
			var err *syntax.Error
			if at, err = a.column(column.Name); err != nil {
				return err
			}
			if a.Columns[at] = column; c.Places[i] == (syntax.Place{}) {
				continue
			}
			a.Columns = slices.Delete(a.Columns, at, at+1)
		}
		to := len(a.Columns)
		if c.Places[i].First {
			to = 0
		}
		if after := c.Places[i].After; after != nil {
			before, err := a.column(*after)
			if err != nil {
				return err
			}
			to = before + 1
		}
		a.Columns = slices.Insert(a.Columns, to, column)
	}
	if key := c.Parts.Key; len(key) > 0 {
		if err := a.fits(key[0], "key", len(a.Key) > 0, c.Instead); err != nil {
			return err
		}
		a.Key = key
	}
	if w := c.Parts.Watermark; w != nil {
		if err := a.fits(w, "watermark", a.Watermark != nil, c.Instead); err != nil {
			return err
		}
		a.Watermark = w
	}
	return nil
}

// fits rejects ADD of an existing part, and MODIFY of a missing one.
func (a *altering) fits(at syntax.Node, what string, there, instead bool) *syntax.Error {
	switch {
	case there && !instead:
		return refuse(at, "use MODIFY", "table %s already has a %s", last(a.Name), what)
	case !there && instead:
		return refuse(at, "use ADD", "table %s has no %s", last(a.Name), what)
	}
	return nil
}

func (a *altering) take(s *syntax.Alter, c *syntax.Take) *syntax.Error {
	switch {
	case c.Key && len(a.Key) == 0:
		return refuse(s, "", "table %s has no primary key", last(a.Name))
	case c.Watermark && a.Watermark == nil:
		return refuse(s, "", "table %s has no watermark", last(a.Name))
	case c.Key:
		a.Key = nil
	case c.Watermark:
		a.Watermark = nil
	}
	for _, name := range c.Columns {
		at, err := a.column(name)
		if err != nil {
			return err
		}
		a.Columns = slices.Delete(a.Columns, at, at+1)
	}
	return nil
}

func (a *altering) set(c *syntax.SetOptions) *syntax.Error {
	at := func(key string) int {
		return slices.IndexFunc(a.Options, func(o syntax.Option) bool { return o.Key == key })
	}
	for _, o := range c.Options {
		if i := at(o.Key); i >= 0 {
			a.Options[i] = o
		} else {
			a.Options = append(a.Options, o)
		}
	}
	for _, o := range c.Reset {
		i := at(o.Key)
		if i < 0 {
			var names []string
			for _, has := range a.Options {
				names = append(names, has.Key)
			}
			return refuse(o, nearest.Suggest(o.Key, names), "table %s has no option '%s'", last(a.Name), o.Key)
		}
		a.Options = slices.Delete(a.Options, i, i+1)
	}
	return nil
}
