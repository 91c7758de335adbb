package metamorphic

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/wasmhost"
)

// guestModule is testdata/functions.c, compiled once for all workers.
type guestModule struct {
	modules.Pushed
	wasm  []byte
	store *modules.Store
}

var guest = sync.OnceValue(func() (g guestModule) {
	host, err := wasmhost.NewHost(context.Background(), wasmhost.Options{})
	if err == nil {
		g.store = modules.New(host, memblob.New(memblob.Options{}))
		g.wasm, err = os.ReadFile("testdata/functions.wasm")
	}
	if err == nil {
		g.Pushed, err = g.store.Push(context.Background(), g.wasm)
	}
	if err != nil {
		panic(err)
	}
	return g
})

// maxLatency is how long the endpoint can take, so that responses arrive out of order and after checkpoints.
const maxLatency = 8 * time.Millisecond

var requests atomic.Int64

// respond is the endpoint of all models and awaiting functions.
func respond(path string, body []byte) (status int, response []byte) {
	n := requests.Add(1)
	time.Sleep(time.Duration(n*5) * time.Millisecond % maxLatency)
	var chat struct{ Messages []struct{ Content string } }
	argument, isModel := string(body), strings.HasSuffix(path, "/completions")
	if isModel && json.Unmarshal(body, &chat) == nil {
		argument = chat.Messages[len(chat.Messages)-1].Content
	}
	switch {
	case path == "/ticket":
		return http.StatusOK, fmt.Append(nil, n)
	case strings.HasPrefix(path, "/strict") && argument == model.RejectedString:
		return http.StatusUnprocessableEntity, nil
	case isModel:
		content, _ := json.Marshal("<" + argument + ">")
		return http.StatusOK, fmt.Appendf(nil, `{"choices":[{"message":{"content":%s}}]}`, content)
	}
	return http.StatusOK, []byte("<" + argument + ">")
}

// memoryEndpoint is the URL of respond in virtual time, where sockets cannot be used.
const memoryEndpoint = "http://endpoint.test"

func memoryEndpoints(context.Context) endpoint.Env {
	return endpoint.Env{Intercept: func(_ context.Context, url string, r *endpoint.Request, _ func() (endpoint.Response, error)) (endpoint.Response, error) {
		status, body := respond(strings.TrimPrefix(url, memoryEndpoint)+r.Path, r.Body)
		return endpoint.Response{Status: status, Body: body}, nil
	}}
}

func serveEndpoint(w http.ResponseWriter, r *http.Request) {
	request, _ := io.ReadAll(r.Body)
	status, body := respond(r.URL.Path, request)
	w.WriteHeader(status)
	w.Write(body)
}
