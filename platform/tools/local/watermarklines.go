package local

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

const watermarkField = "@watermark"

// directive reports whether a record is a @watermark line, and stores its time. It sets the error of a line that only
// weir test can apply, which would otherwise be a row of nulls.
func (s *lineSource) directive(r *textfile.Record) bool {
	rest, isObject := bytes.CutPrefix(bytes.TrimSpace(r.Value), []byte("{"))
	if !isObject || !bytes.HasPrefix(bytes.TrimSpace(rest), []byte(`"@`)) || s.decoder.text.Format == "raw" {
		return false
	}
	for _, name := range []string{watermarkField, "@clock", "@end", "@response"} {
		if !bytes.Contains(rest, []byte(name)) || s.decoder.builder.Schema().Index(name) >= 0 {
			continue
		}
		var fields map[string]json.RawMessage
		var at time.Time
		switch {
		case json.Unmarshal(r.Value, &fields) != nil || len(fields) != 1 || fields[name] == nil:
		case name != watermarkField:
			r.Err = fmt.Errorf("%s lines are supported only by weir test", name)
		case json.Unmarshal(fields[name], &at) != nil || at.IsZero():
			r.Err = fmt.Errorf("%w: %s must be an RFC 3339 time, got %.40s", errLine, name, fields[name])
		default:
			s.declared = &element.Watermark{Time: at.UnixMicro()}
			return true
		}
	}
	return false
}

// advance emits the watermark, which never decreases. From the first @watermark line on, rows no longer determine it.
func (s *lineSource) advance() error {
	w := s.decoder.watermark()
	if s.declared != nil {
		w = *s.declared
	}
	s.emitted = max(s.emitted, w.Time)
	return s.ctx.Output.Watermark(element.Watermark{Time: s.emitted})
}
