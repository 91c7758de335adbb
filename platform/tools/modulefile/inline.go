package modulefile

import (
	"path/filepath"

	"github.com/weirstream/weir/abi/frame"
)

// FromSource returns the module of a script that has no file. The extension of its name identifies the language.
// It can import only its runtime's libraries, so its source cannot make this process read other files.
func FromSource(name, source string) (wasm []byte, assets []frame.Asset, err error) {
	if filepath.Ext(name) == ".py" {
		assets = []frame.Asset{{Name: mainAsset, Data: []byte(name)}, {Name: sourcesFolder + name, Data: []byte(source)}}
	} else if assets, err = bundledSource(name, source); err != nil {
		return nil, nil, err
	}
	wasm, err = Complete(nil, assets)
	return wasm, assets, err
}
