//go:build !linux && !darwin

package file

import (
	"io/fs"
	"os"
	"time"
)

func identityOf(*os.File) uint32 { return 0 }

func statusOf(info fs.FileInfo) (inode uint64, changed time.Time) { return 0, info.ModTime() }
