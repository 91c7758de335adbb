// Package reqreply runs functions written for Flink StateFun inside a module. The handler of
// StateFun's Go SDK maps request bytes to reply bytes, so it needs no network:
//
//	func init() {
//		builder := statefun.StatefulFunctionsBuilder()
//		// builder.WithSpec(...) as before
//		reqreply.Handle(builder.AsHandler().Invoke)
//	}
//
//	func main() {}
//
// The pipeline file names the module and its types: remote: [{types: com.example/*, module:
// greeter.wasm}]. Any implementation of the protocol io.statefun.sdk.reqreply works.
package reqreply

import (
	"context"

	weir "github.com/weirstream/weir/sdk/go"
)

// Name is the name of the function that Handle declares.
const Name = "reqreply"

type request struct {
	Number  int64
	Request []byte
}

type reply struct {
	Number int64
	Reply  []byte
}

// Handle sets the request handler. If the handler returns an error or panics, the request's address
// is quarantined and retried later.
func Handle(invoke func(ctx context.Context, request []byte) (reply []byte, err error), opts ...weir.FunctionOption) {
	weir.Map(Name, func(r *request) (reply, error) {
		b, err := invoke(context.Background(), r.Request)
		return reply{r.Number, b}, err
	}, opts...)
}
