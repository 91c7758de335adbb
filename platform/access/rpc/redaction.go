package rpc

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/platform/plan/frontend"
)

const (
	redactedText = "<redacted>"
	// minDistinctBytes is the length from which a credential is unlikely to be a part of a name.
	minDistinctBytes = 16
)

// definitionFields are the fields of responses that quote a pipeline's file or options.
var definitionFields = []protoreflect.Name{"file", "config", "changes", "depends_on"}

// messageFields contain prose, which can quote an option.
var messageFields = []protoreflect.Name{"graph", "label", "text", "message", "error", "error_hint", "hint", "problem", "warnings", "failed"}

// redaction removes the credentials of pipeline files from responses.
type redaction struct {
	spellings []string
	// incomplete is set if a file can contain a credential in an unknown spelling. Definitions are then omitted.
	incomplete bool
}

func redactionOf(file []byte) (r redaction) {
	if !frontend.IsSQL(file) {
		parsed, _ := frontend.Parse(file, nil)
		r.incomplete = parsed == nil
	}
	for _, c := range frontend.Credentials(file) {
		for line := range strings.Lines(c.Value) {
			if line = strings.TrimSpace(line); line == "" {
				continue
			}
			asJSON, _ := json.Marshal(line) // a string is always valid
			quoted := strconv.Quote(line)
			spellings := []string{line, strings.ReplaceAll(line, "'", "''"), string(asJSON[1 : len(asJSON)-1]), quoted[1 : len(quoted)-1]}
			r.spellings = append(r.spellings, spellings...)
			r.incomplete = r.incomplete || !slices.ContainsFunc(spellings, func(s string) bool { return strings.Contains(string(file), s) })
		}
	}
	return r
}

func (r redaction) with(other redaction) redaction {
	return redaction{slices.Concat(r.spellings, other.spellings), r.incomplete || other.incomplete}
}

// apply returns a redacted copy of m, whose parts can be shared with other responses, or m if there is nothing to hide.
func (r redaction) apply(m proto.Message) proto.Message {
	if len(r.spellings) == 0 && !r.incomplete {
		return m
	}
	r.spellings = slices.SortedFunc(slices.Values(r.spellings), func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	m = proto.Clone(m)
	r.redactMessage(m.ProtoReflect())
	return m
}

func (r redaction) redactMessage(m protoreflect.Message) {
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
		case r.incomplete && slices.Contains(definitionFields, f.Name()):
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

func (r redaction) redactText(field protoreflect.Name, text string) string {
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
