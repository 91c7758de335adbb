package console

import (
	"bytes"
	"compress/gzip"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

// packed serves scripts and style sheets compressed, to about a third of their size. Each file is compressed on its
// first request and cached, because there are few and they never change.
type packed struct {
	files fs.FS

	mu   sync.Mutex // guards done
	done map[string][]byte
}

// serve sends a compressed file if the client accepts gzip and the file is a script or style sheet. It reports whether it did.
func (p *packed) serve(w http.ResponseWriter, r *http.Request, name string) bool {
	if ext := path.Ext(name); ext != ".js" && ext != ".css" || !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		return false
	}
	data, err := p.file(name)
	if err != nil {
		return false
	}
	h := w.Header()
	h.Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
	h.Set("Content-Encoding", "gzip")
	h.Set("Vary", "Accept-Encoding")
	h.Set("Content-Length", strconv.Itoa(len(data)))
	_, _ = w.Write(data) // fails only if the client has disconnected
	return true
}

func (p *packed) file(name string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if data, ok := p.done[name]; ok {
		return data, nil
	}
	plain, err := fs.ReadFile(p.files, name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if _, err = z.Write(plain); err == nil {
		err = z.Close()
	}
	if err != nil {
		return nil, err
	}
	p.done[name] = out.Bytes()
	return out.Bytes(), nil
}
