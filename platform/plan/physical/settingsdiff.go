package physical

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Limits on the values that a diff line shows for an operator.
const (
	maxShownValues = 6
	maxValueRunes  = 80
)

// ChangedSettings describes the changed settings of an operator by name, with their old and new values. It is empty if there are none.
func ChangedSettings(old, now *jobgraph.Operator) string {
	var out []string
	from, errFrom := storedSettings(old.Config)
	to, errTo := storedSettings(now.Config)
	if errFrom == nil && errTo == nil {
		out = compareSettings(nil, "", from, to)
	}
	for _, s := range []struct {
		what     string
		was, are []string
	}{{"input", old.Inputs, now.Inputs}, {"output", old.Outputs, now.Outputs}} {
		// An added or removed port comes with a connection, which the diff already shows.
		for i := range min(len(s.was), len(s.are)) {
			out = compareSettings(out, s.what+" "+strconv.Itoa(i+1), s.was[i], s.are[i])
		}
	}
	if more := len(out) - maxShownValues; more > 0 {
		out = append(out[:maxShownValues], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(out, "; ")
}

func storedSettings(config json.RawMessage) (v any, err error) {
	if len(config) == 0 {
		return nil, nil
	}
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber()
	err = d.Decode(&v)
	if o, ok := v.(map[string]any); ok {
		delete(o, "timers") // their stored numbers are internal
	}
	return v, err
}

// declaredExpressions names the expressions of a SQL source, whose stored form is not readable.
var declaredExpressions = map[string]string{"declared.time": "the event-time column", "declared.watermark": "the WATERMARK expression"}

// compareSettings descends recursively to the values that differ.
func compareSettings(out []string, at string, was, is any) []string {
	if what := declaredExpressions[at]; what != "" {
		if reflect.DeepEqual(was, is) {
			return out
		}
		return append(out, what+" changed")
	}
	a, objectA := was.(map[string]any)
	b, objectB := is.(map[string]any)
	if (objectA || was == nil) && (objectB || is == nil) && (objectA || objectB) {
		names := make([]string, 0, len(a)+len(b))
		for name := range a {
			names = append(names, name)
		}
		for name := range b {
			if _, both := a[name]; !both {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		for _, name := range names {
			out = compareSettings(out, strings.TrimPrefix(at+"."+name, "."), a[name], b[name])
		}
		return out
	}
	old, now := settingText(was), settingText(is)
	if listA, ok := was.([]any); ok {
		if listB, ok := is.([]any); ok && len(listA) == len(listB) {
			for i := range listA {
				out = compareSettings(out, fmt.Sprintf("%s[%d]", at, i), listA[i], listB[i])
			}
			return out
		}
	}
	if old == now {
		return out
	}
	if shorten(old) == shorten(now) {
		return append(out, at+" changed")
	}
	return append(out, fmt.Sprintf("%s changed from %s to %s", at, shorten(old), shorten(now)))
}

func settingText(v any) string {
	if v == nil {
		return "(unset)"
	}
	if text, ok := v.(string); ok && text != "" {
		if d, err := jobgraph.ParseDigest(text); err == nil {
			return d.Short()
		}
		return text
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Sprint(v)
	}
	return strings.TrimSpace(b.String())
}

// shorten shortens a value in the middle, because digests and lists can differ at either end.
func shorten(text string) string {
	r := []rune(text)
	if len(r) <= maxValueRunes {
		return text
	}
	return string(r[:maxValueRunes/2]) + "…" + string(r[len(r)-maxValueRunes/2:])
}
