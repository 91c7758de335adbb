package file

import (
	"os"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/miniotest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	miniotest.Stop()
	os.Exit(code)
}
