package pipelines

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	redactedText = "<redacted>"
	// minDistinctBytes is the length from which a credential is unlikely to be a part of a name.
	minDistinctBytes = 16
)

// definitionFields are the fields of responses that quote a pipeline's file or options.
var definitionFields = []protoreflect.Name{"file", "config", "changes", "depends_on"}

// messageFields contain prose, which can quote an option.
var messageFields = []protoreflect.Name{"graph", "label", "text", "message", "error", "error_hint", "hint", "problem", "warnings", "failed", "rows", "notes"}

// Redaction removes the credentials of pipeline files from responses.
type Redaction struct {
	spellings []string
	// Incomplete is set if a file can contain a credential in an unknown spelling. Definitions are then omitted.
	Incomplete bool
}

// RedactionOf returns the redaction of a pipeline file or SQL script.
func RedactionOf(file []byte) (r Redaction) {
	script := frontend.Parse(nil, file)
	if !script.IsSQL() {
		parsed, _ := script.Pipeline()
		r.Incomplete = parsed == nil
	}
	for _, c := range script.Credentials() {
		for line := range strings.Lines(c.Value) {
			if line = strings.TrimSpace(line); line == "" {
				continue
			}
			var spellings []string
			for _, text := range []string{line, strings.ReplaceAll(line, "'", "''")} {
				asJSON, _ := json.Marshal(text) // a string is always valid
				quoted := strconv.Quote(text)
				spellings = append(spellings, text, string(asJSON[1:len(asJSON)-1]), quoted[1:len(quoted)-1])
			}
			r.spellings = append(r.spellings, spellings...)
			r.Incomplete = r.Incomplete || !slices.ContainsFunc(spellings, func(s string) bool { return strings.Contains(string(file), s) })
		}
	}
	return r
}

// RedactionOfTables returns the redaction of persistent definitions.
func RedactionOfTables(tables []*catalog.Table) (r Redaction) {
	for _, t := range tables {
		if t.Kind != catalog.ObjectSchedule { // it is not SQL, and has no options
			r = r.With(RedactionOf([]byte(t.Statement + "\n;")))
		}
	}
	return r
}

// OccursIn reports whether a text contains one of the credentials.
func (r Redaction) OccursIn(text string) bool {
	return slices.ContainsFunc(r.spellings, func(s string) bool { return strings.Contains(text, s) })
}

// With returns the union of two redactions.
func (r Redaction) With(other Redaction) Redaction {
	return Redaction{slices.Concat(r.spellings, other.spellings), r.Incomplete || other.Incomplete}
}

// Apply returns a redacted copy of m, whose parts can be shared with other responses, or m if there is nothing to hide.
func (r Redaction) Apply(m proto.Message) proto.Message {
	if len(r.spellings) == 0 && !r.Incomplete {
		return m
	}
	r.spellings = slices.SortedFunc(slices.Values(r.spellings), func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	m = proto.Clone(m)
	r.redactMessage(m.ProtoReflect())
	return m
}

func (r Redaction) redactMessage(m protoreflect.Message) {
	redact := func(f protoreflect.FieldDescriptor, v protoreflect.Value) protoreflect.Value {
		switch v := v.Interface().(type) {
		case protoreflect.Message:
			r.redactMessage(v)
		case string:
			return protoreflect.ValueOfString(r.redactText(f.Name(), v))
		}
		return v
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case r.Incomplete && slices.Contains(definitionFields, f.Name()):
			m.Clear(f)
		case f.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, redact(f, v.List().Get(i)))
			}
		default:
			m.Set(f, redact(f, v))
		}
		return true
	})
}

func (r Redaction) redactText(field protoreflect.Name, text string) string {
	if before, _, ok := strings.Cut(text, " changed from "); ok && field == "graph" { // a diff shortens the values
		text = before + " changed"
	}
	quotes := slices.Contains(definitionFields, field) || slices.Contains(messageFields, field)
	for _, s := range r.spellings {
		if quotes || len(s) >= minDistinctBytes {
			text = strings.ReplaceAll(text, s, redactedText)
		}
	}
	return text
}
