package syntax

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"reflect"
	"strings"
)

// String returns the CREATE TABLE statement. It preserves the original spelling of types and
// expressions, so it parses to the same table.
func (t *CreateTable) String() string {
	var parts []string
	for i := range t.Columns {
		c := &t.Columns[i]
		parts = append(parts, quotedName(c.Name)+" "+c.Text+commented(c.Comment))
	}
	if len(t.Key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+quotedNames(t.Key)+") NOT ENFORCED")
	}
	if w := t.Watermark; w != nil {
		parts = append(parts, "WATERMARK FOR "+quotedName(w.Column)+" AS "+w.Text)
	}
	var b strings.Builder
	b.WriteString("CREATE TABLE " + quotedName(t.Name[len(t.Name)-1]))
	if len(parts) > 0 {
		b.WriteString(" (\n  " + strings.Join(parts, ",\n  ") + "\n)")
	}
	b.WriteString(commented(t.Comment))
	if len(t.Folders) > 0 {
		b.WriteString(" PARTITIONED BY (" + quotedNames(t.Folders) + ")")
	}
	options := make([]string, len(t.Options))
	for i, o := range t.Options {
		options[i] = o.String()
	}
	if len(options) > 0 {
		b.WriteString(" WITH (" + strings.Join(options, ", ") + ")")
	}
	return b.String()
}

// String returns the CREATE VIEW statement with the original query text.
func (v *CreateView) String() string {
	columns := ""
	if len(v.Columns) > 0 {
		columns = " (" + quotedNames(v.Columns) + ")"
	}
	kind := "VIEW"
	if v.Materialized {
		kind = "MATERIALIZED VIEW"
	}
	var options []string
	for _, o := range v.Options {
		options = append(options, o.String())
	}
	clauses := commented(v.Comment)
	if len(options) > 0 {
		clauses += " WITH (" + strings.Join(options, ", ") + ")"
	}
	return fmt.Sprintf("CREATE %s %s%s%s AS\n%s", kind, quotedName(v.Name[len(v.Name)-1]), columns, clauses, v.Text)
}

func quotedName(n Name) string { return "`" + strings.ReplaceAll(n.Text, "`", "``") + "`" }

func quotedNames(names []Name) string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = quotedName(n)
	}
	return strings.Join(out, ", ")
}

func quotedText(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

func commented(s string) string {
	if s == "" {
		return ""
	}
	return " COMMENT " + quotedText(s)
}

// Text returns a digest, which is equal for equal expressions regardless of their position.
func Text(e Expr) string {
	digests := map[any][]byte{} // by pointer, because BETWEEN and similar forms reference an operand repeatedly
	var write func(h hash.Hash, v reflect.Value)
	write = func(h hash.Hash, v reflect.Value) {
		switch k := v.Kind(); {
		case (k == reflect.Pointer || k == reflect.Interface) && v.IsNil():
			fmt.Fprint(h, "-")
		case k == reflect.Interface:
			write(h, v.Elem())
		case k == reflect.Pointer:
			if digests[v.Interface()] == nil {
				part := sha256.New()
				write(part, v.Elem())
				digests[v.Interface()] = part.Sum(nil)
			}
			fmt.Fprintf(h, "%x", digests[v.Interface()])
		case k == reflect.Slice:
			fmt.Fprintf(h, "%d[", v.Len())
			for i := range v.Len() {
				write(h, v.Index(i))
			}
		case k == reflect.Struct:
			fmt.Fprint(h, v.Type().Name()+"{")
			for i := range v.NumField() {
				if f := v.Type().Field(i); f.IsExported() && f.Type != reflect.TypeFor[Span]() {
					write(h, v.Field(i))
				}
			}
		case k == reflect.String:
			fmt.Fprintf(h, "%q", v.String())
		default:
			fmt.Fprintf(h, "%v,", v.Interface())
		}
	}
	whole := sha256.New()
	write(whole, reflect.ValueOf(e))
	return string(whole.Sum(nil))
}
