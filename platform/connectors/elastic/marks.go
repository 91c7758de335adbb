package elastic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/weirstream/weir/platform/record/connector"
)

// marksIndex has one empty document per writer and destination. Its version is the writer's last published checkpoint, so that a
// late write cannot lower it.
const marksIndex = "weir_checkpoints"

var marksField = connector.Field{Name: "require_marks", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
	Doc: "With exactly-once delivery, records each checkpoint in the hidden index " + marksIndex + ", so that a rollback of the cluster is detected. " +
		"The user requires the privileges create_index, read and write on that index."}

// markedLink is a link that stores marks.
type markedLink struct {
	*link
}

func (l markedLink) markID(writer string) string { return writer + "/" + l.cfg.Index }

// explainMarks adds the fix to a denied request.
func explainMarks(err error) error {
	if codeOf(err) != http.StatusForbidden {
		return err
	}
	return connector.Permanentf(err, "cannot use index %s, which detects a rollback: %v; grant create_index, read and write on it, or set %s to false", marksIndex, err, marksField.Name)
}

// MakeMarks creates the index. If it exists, the user need not be allowed to create it.
func (l markedLink) MakeMarks(ctx context.Context) error {
	_, missing, err := l.readMarks(ctx, []string{"weir"})
	if err != nil || !missing {
		return err
	}
	_, err = l.cfg.Server.ask(ctx, http.MethodPut, "/"+marksIndex, []byte(`{"settings":{"index.hidden":true}}`))
	if codeOf(err) == http.StatusBadRequest { // another task was faster, or the server has no hidden indexes and creates it with the first mark
		return nil
	}
	return explainMarks(err)
}

// Mark is called after the documents of the checkpoint have been written.
func (l markedLink) Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, _ error) {
	path := fmt.Sprintf("/%s/_doc/%s?version_type=external&version=%d", marksIndex, url.PathEscape(l.markID(writer)), checkpoint)
	_, err := l.cfg.Server.ask(ctx, http.MethodPut, path, []byte("{}"))
	if codeOf(err) == http.StatusConflict {
		return false, nil
	}
	return err == nil, explainMarks(err)
}

// ReadMarks implements database.MarkReader.
func (l markedLink) ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error) {
	marks, _, err := l.readMarks(ctx, writers)
	return marks, err
}

// readMarks also reports whether the index is missing.
func (l markedLink) readMarks(ctx context.Context, writers []string) (marks map[string]uint64, missing bool, _ error) {
	ids := make([]string, len(writers))
	for i, w := range writers {
		ids[i] = l.markID(w)
	}
	request, err := json.Marshal(map[string]any{"ids": ids})
	if err != nil {
		return nil, false, err
	}
	answer, err := l.cfg.Server.ask(ctx, http.MethodPost, "/"+marksIndex+"/_mget", request)
	if err != nil {
		return nil, false, explainMarks(err)
	}
	var a struct {
		Docs []struct {
			Version uint64 `json:"_version"`
			Error   *reason
		}
	}
	if err := json.Unmarshal(answer, &a); err != nil || len(a.Docs) != len(ids) {
		return nil, false, l.cfg.Server.unexpected(err, answer)
	}
	marks = map[string]uint64{}
	for i, d := range a.Docs {
		switch {
		case d.Error == nil:
			if d.Version > 0 {
				marks[writers[i]] = d.Version
			}
		case d.Error.Type == "index_not_found_exception":
			missing = true
		case d.Error.Type == "security_exception":
			return nil, false, explainMarks(&status{errors.New(d.Error.String()), http.StatusForbidden})
		default: // such as an unavailable shard, which proves no loss
			return nil, false, &connector.Fault{Text: fmt.Sprintf("cannot read index %s: %v", marksIndex, d.Error)}
		}
	}
	return marks, missing, nil
}
