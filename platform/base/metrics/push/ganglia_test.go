package push

import (
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// gmondConfig uses another loopback address for UDP, because the port reservation occupies it on 127.0.0.1.
const gmondConfig = `globals {
  daemonize = no
  setuid = no
  mute = yes
}
cluster { name = "test" }
udp_recv_channel {
  bind = 127.0.0.2
  port = %[1]d
}
tcp_accept_channel {
  bind = 127.0.0.1
  port = %[1]d
}
`

// gmondMetrics returns the type, group and value of each metric.
func gmondMetrics(address string) (map[string]string, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	var report struct {
		Metrics []struct {
			Name  string `xml:"NAME,attr"`
			Type  string `xml:"TYPE,attr"`
			Value string `xml:"VAL,attr"`
			Group struct {
				Value string `xml:"VAL,attr"`
			} `xml:"EXTRA_DATA>EXTRA_ELEMENT"`
		} `xml:"CLUSTER>HOST>METRIC"`
	}
	decoder := xml.NewDecoder(conn)
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	err = decoder.Decode(&report)
	metrics := map[string]string{}
	for _, m := range report.Metrics {
		metrics[m.Name] = m.Type + " " + m.Group.Value + " " + m.Value
	}
	return metrics, err
}

func TestGangliaReceivesMetricsAlsoAfterARestart(t *testing.T) {
	if os.Getenv("WEIR_TEST_REPORTERS") == "" {
		t.Skip("run go tool task test:reporters")
	}
	gmond, why := connectortest.Begin([]string{"gmond"},
		func(p *connectortest.Process) error {
			return os.WriteFile(filepath.Join(p.Dir, "gmond.conf"), fmt.Appendf(nil, gmondConfig, p.Port), 0o600)
		},
		func(p *connectortest.Process) *exec.Cmd {
			return exec.Command("gmond", "-f", "-c", filepath.Join(p.Dir, "gmond.conf"))
		},
		func(p *connectortest.Process) error { _, err := gmondMetrics(p.Address()); return err })
	if why != "" {
		t.Fatal(why)
	}
	defer gmond.End()
	metrics, target := newSome(t), opened(t, fmt.Sprintf("ganglia://127.0.0.2:%d?prefix=w1", gmond.Port))
	expect := func(read string) {
		t.Helper()
		want := map[string]string{
			"w1.lag.p": "double weir -2.5", "w1.read_total.a_b_c_d_e.0-8a926d36": "double weir " + read,
			"w1.took_seconds_count": "double weir 4", "w1.took_seconds_sum": "double weir 12.75",
		}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			metrics.sendTo(t, target)
			got, err := gmondMetrics(gmond.Address())
			if maps.Equal(got, want) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("got %v, %v; want %v", got, err, want)
			}
		}
	}
	expect("5")
	gmond.Kill()
	if err := gmond.Start(); err != nil {
		t.Fatal(err)
	}
	metrics.read.Add(3)
	expect("8")
}
