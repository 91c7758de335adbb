package elastic

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// scrollTimeout is how long the server keeps a scan's snapshot between two pages.
	scrollTimeout = "10m"
	// clearTimeout bounds the request that releases it.
	clearTimeout = 2 * time.Second
)

// pager is the state of a scan's requests. A scroll reads one snapshot, and unlike a point in time, it has the same API in all
// versions of both servers. It cannot start after a key, so a scan that has given up its snapshot uses search_after instead.
type pager struct {
	scrolls  bool
	scrollID string // empty before the first page
}

// requestPage returns the response with the next page. A scroll cannot repeat a failed request.
func (o *ordered) requestPage() ([]byte, error) {
	server := o.cfg.Server
	switch {
	case !o.pages.scrolls:
		query := o.query + `,"track_total_hits":false`
		if len(o.after) > 0 {
			after, err := json.Marshal(o.after)
			if err != nil {
				return nil, err
			}
			query += `,"search_after":` + string(after)
		}
		return server.ask(o.ctx, http.MethodPost, o.path, []byte(query+"}"))
	case o.pages.scrollID == "":
		return server.ask(o.ctx, http.MethodPost, o.path+"&scroll="+scrollTimeout, []byte(o.query+"}"))
	}
	body, _ := json.Marshal(map[string]string{"scroll": scrollTimeout, "scroll_id": o.pages.scrollID}) // strings cannot fail
	answer, err := server.ask(o.ctx, http.MethodPost, "/_search/scroll", body)
	if codeOf(err) == http.StatusNotFound || codeOf(err) == http.StatusBadRequest { // it has expired, or its node has left the cluster
		return nil, &connector.Fault{Text: "the server has discarded the snapshot of index " + o.cfg.Index + ": " + err.Error()}
	}
	return answer, err
}

// Close releases the snapshot.
func (o *ordered) Close() {
	if o.pages.scrollID == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), clearTimeout)
	defer cancel()
	body, _ := json.Marshal(map[string]string{"scroll_id": o.pages.scrollID}) // strings cannot fail
	_, _ = o.cfg.Server.ask(ctx, http.MethodDelete, "/_search/scroll", body)  // otherwise it expires
	o.pages.scrollID = ""
}
