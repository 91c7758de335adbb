package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// errNoRange says that a server gives the whole where a part of it was asked for.
var errNoRange = errors.New("the server does not support range requests")

// rangeOf asks for a part of an object; length -1 is to its end.
func rangeOf(offset, length int64) http.Header {
	switch {
	case length >= 0:
		return http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}}
	case offset > 0:
		return http.Header{"Range": {fmt.Sprintf("bytes=%d-", offset)}}
	}
	return http.Header{}
}

// fetch opens what a request with a range asks for.
func (w *wire) fetch(ctx context.Context, r request, offset int64) (found, error) {
	// Compressed on the way, an object would have another length than it has.
	r.header.Set("Accept-Encoding", "identity")
	resp, err := w.open(ctx, r)
	if err != nil {
		return found{}, err
	}
	f := found{body: resp.Body, size: resp.ContentLength, version: cmp.Or(resp.Header.Get("X-Goog-Generation"), resp.Header.Get("Etag"))}
	if _, total, partial := strings.Cut(resp.Header.Get("Content-Range"), "/"); partial {
		f.size, err = strconv.ParseInt(total, 10, 64)
	} else if offset > 0 {
		err = errNoRange
	}
	if err != nil {
		return found{}, errors.Join(err, resp.Body.Close())
	}
	return f, nil
}
