package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/wasmhost"
)

// Declared returns the pipeline that a module declares, as a pipeline file in the module's
// directory.
func Declared(ctx context.Context, path string) ([]byte, error) {
	pushed, err := Inspect(ctx, path)
	if err != nil {
		return nil, err
	}
	if len(pushed.Manifest.Graph) == 0 {
		return nil, fmt.Errorf("module %s does not declare a pipeline; write a pipeline file, or declare one with weir.Pipeline", path)
	}
	var file map[string]json.RawMessage
	if err := json.Unmarshal(pushed.Manifest.Graph, &file); err != nil {
		return nil, fmt.Errorf("cannot decode the pipeline declared in module %s: %w", path, err)
	}
	name, _ := json.Marshal(filepath.Base(path)) // a string always encodes
	file["module"] = name
	return json.MarshalIndent(file, "", "  ")
}

// Inspect returns the digest and the manifest that pushing a module file would produce.
func Inspect(ctx context.Context, path string) (pushed modules.Pushed, err error) {
	wasm, assets, err := modulefile.Read(path)
	if err != nil {
		return pushed, fmt.Errorf("read module: %w", err)
	}
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: cacheDir()})
	if err != nil {
		return pushed, err
	}
	defer func() { err = errors.Join(err, host.Close(context.WithoutCancel(ctx))) }()
	if pushed, err = modules.New(host, memblob.New(memblob.Options{})).Push(ctx, wasm, assets...); err != nil {
		return pushed, fmt.Errorf("%s: %w", path, err)
	}
	return pushed, nil
}
