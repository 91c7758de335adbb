//go:build light

package file

import (
	"errors"

	"github.com/weirstream/weir/platform/record/connector"
)

func checkHDFS(string) error {
	return errors.New("HDFS is not available because this binary was built with -tags light; rebuild without that tag")
}

func openHDFS(_ connector.Env, _ connector.Values, path string) (Remote, string, error) {
	return nil, "", checkHDFS(path)
}
