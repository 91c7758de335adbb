package bucket

import (
	"bytes"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

func TestUploadsHaveAnMD5UnlessTheirPayloadIsSigned(t *testing.T) {
	for _, c := range []struct {
		name, query          string
		remoteSigner, locked bool
		withMD5, without     int64 // of one object and three parts
	}{
		{name: "signed", without: 4},
		{name: "anonymous", query: "&anonymous=true", withMD5: 4},
		{name: "remote signer", remoteSigner: true, withMD5: 4},
		{name: "object lock", locked: true, withMD5: 4, without: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			asSomebody(t)
			server := s3test.New(t)
			var withMD5, without atomic.Int64
			server.Inject(func(s3test.Request) s3test.Fault {
				return func(w http.ResponseWriter, r *http.Request, serve http.Handler) {
					if r.Header.Get("Content-Md5") != "" {
						withMD5.Add(1)
					} else if r.Method == http.MethodPut {
						if without.Add(1); c.locked {
							answering(http.StatusBadRequest, "InvalidRequest")(w, r, serve)
							return
						}
					}
					serve.ServeHTTP(w, r)
				}
			})
			s := openS3(t, server.URL(s3test.Bucket, "")+c.query, quick)
			if c.remoteSigner {
				(&Files{amazon: s.cloud.(*amazon)}).SignWith(func(*http.Request, string) error { return nil })
			}
			for _, size := range []int{1, 2*partBytes + 1} {
				if _, err := blob.PutBytes(t.Context(), s, fmt.Sprint(size), bytes.Repeat([]byte{1}, size)); err != nil {
					t.Fatal(err)
				}
			}
			if withMD5.Load() != c.withMD5 || without.Load() != c.without {
				t.Errorf("got %d requests with an MD5 and %d without, want %d and %d", withMD5.Load(), without.Load(), c.withMD5, c.without)
			}
		})
	}
}
