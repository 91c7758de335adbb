// Package mqtttest runs a real broker for tests: Mosquitto as the system has it, on a port and in a
// folder of its own. It must not know who tests what with it.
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

// The one who may log in.
const (
	User     = "weir"
	Password = "5ecret"
)

// MaxPayload is the size limit for messages. The broker does not announce it to clients.
const MaxPayload = 20_000

var shared = connectortest.Real[*connectortest.Process]{Create: create, End: func(p *connectortest.Process) { p.End() }}

// Shared gives the broker of the test process, which Stop ends. Without Mosquitto the test is skipped,
// but under CI it fails.
func Shared(t testing.TB) *connectortest.Process {
	t.Helper()
	return shared.Shared(t)
}

// Stop ends the shared broker, if there is one, and deletes what it holds: TestMain does it.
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
