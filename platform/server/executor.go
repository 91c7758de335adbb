package server

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/wasmhost"
)

// executor creates the connectors, operators and state backends of jobs. A worker uses it for its tasks, and a controller
// for ad hoc queries and to inspect external systems.
type executor struct {
	*node
	cluster clusterAccess
	nats    *natsClient
	objects *objectStore

	wasm          *wasmhost.Host
	modules       *modules.Store
	disk          backends.Disk  // for keyed state
	topicThrottle *sink.Throttle // nil unless an embedded NATS shares the memory of this process

	answers   answerlog.Log
	quotas    quota.Accounts
	rollbacks udf.Trials
	users     userMetrics
}

// openSandbox does not use the other fields, so it can run while NATS and the object store are opened.
func (e *executor) openSandbox() (err error) {
	cacheDir := cmp.Or(e.options.wasmCacheDir, filepath.Join(e.options.DataDir, "cache", "wasm"))
	e.wasm, err = wasmhost.NewHost(context.Background(), wasmhost.Options{CacheDir: cacheDir, Log: e.options.Log.With("part", "modules"), Unmetered: e.options.Unmetered})
	if err == nil {
		e.shutdown.add(stepSandbox, func() error { return e.wasm.Close(context.Background()) })
	}
	return err
}

// start completes the executor after NATS, the sandbox and all layers of the object store are open.
func (e *executor) start(running context.Context) error {
	if e.nats.embedded {
		e.topicThrottle = sink.NewThrottle(e.options.MemoryBytes / 10 * natsCacheTenths)
	}
	e.modules = modules.New(e.wasm, e.objects.blobs)
	e.modules.Memory = e.memory
	return e.openDisk(running)
}
