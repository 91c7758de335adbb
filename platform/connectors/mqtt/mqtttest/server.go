// Package mqtttest runs the installed Mosquitto broker for tests, with its own port and directory.
package mqtttest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// The credentials of the test user.
const (
	User     = "weir"
	Password = "5ecret"
)

// MaxPayload is the size limit for messages. The broker does not announce it to clients.
const MaxPayload = 20_000

var shared = connectortest.Real[*connectortest.Process]{Create: create, End: func(p *connectortest.Process) { p.End() }}

// Shared returns the broker of the test process. Without Mosquitto, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *connectortest.Process {
	t.Helper()
	return shared.Shared(t)
}

// Stop stops the shared server, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

func create() (*connectortest.Process, string) {
	return connectortest.Begin([]string{"mosquitto", "mosquitto_passwd"}, func(p *connectortest.Process) error {
		passwords, settings := filepath.Join(p.Dir, "passwords"), filepath.Join(p.Dir, "mosquitto.conf")
		out, err := exec.Command("mosquitto_passwd", "-b", "-c", passwords, User, Password).CombinedOutput()
		if err != nil {
			return fmt.Errorf("mosquitto_passwd: %w\n%s", err, out)
		}
		text := fmt.Sprintf("listener %d 127.0.0.1\npassword_file %s\nmax_queued_messages 100000\nmessage_size_limit %d\n", p.Port, passwords, MaxPayload)
		if os.Getuid() == 0 {
			text += "user root\n"
		}
		return errors.Join(os.Chmod(passwords, 0o600), os.WriteFile(settings, []byte(text), 0o600))
	}, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command("mosquitto", "-c", filepath.Join(p.Dir, "mosquitto.conf"))
	}, func(p *connectortest.Process) error {
		c, err := net.DialTimeout("tcp", p.Address(), time.Second)
		if err == nil {
			err = c.Close()
		}
		return err
	})
}
