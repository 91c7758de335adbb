package postgrestest

import (
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
)

// quit stops a server and its child processes immediately, as if the machine had failed.
const quit = syscall.SIGQUIT

// somebody returns the user that runs PostgreSQL instead of root, which it rejects. nil means the user that runs the tests.
func somebody() *syscall.Credential {
	if os.Getuid() != 0 {
		return nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		if u, err := user.Lookup(name); err == nil {
			uid, _ := strconv.ParseUint(u.Uid, 10, 32)
			gid, _ := strconv.ParseUint(u.Gid, 10, 32)
			return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		}
	}
	return nil
}

// limit makes a program run as the user from somebody, and exit with the test process even if that is killed.
func limit(c *exec.Cmd) {
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: quit, Credential: somebody()}
}

// give transfers the ownership of files to the user from somebody.
func give(files ...string) error {
	who := somebody()
	if who == nil {
		return nil
	}
	for _, f := range files {
		if err := os.Chown(f, int(who.Uid), int(who.Gid)); err != nil {
			return err
		}
	}
	return nil
}
