package embednats

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// MinVersion is the oldest NATS server that Weir works with: from it on,
// syncing of replicated streams is cheap and expected-sequence checks see
// transformed subjects.
const MinVersion = "2.15.0"

// A connection that is cut without a word is noticed within 15 s, and made anew
// soon after the network is back; TCP alone would send again after up to 26 s.
const (
	pingEvery     = 5 * time.Second
	pingsOut      = 2
	reconnectWait = 500 * time.Millisecond
)

// Patient are the options of a connection over a network.
func Patient(name string) []nats.Option {
	return []nats.Option{nats.Name(name), nats.MaxReconnects(-1), nats.ReconnectWait(reconnectWait), nats.PingInterval(pingEvery), nats.MaxPingsOutstanding(pingsOut)}
}

// ConnectExternal connects to a NATS server or cluster that someone else runs
// and refuses one that is too old. A login goes before one in the URL.
func ConnectExternal(url, name string, login Login, extra ...nats.Option) (*nats.Conn, error) {
	if err := checkURLs(url); err != nil {
		return nil, err
	}
	opts, err := login.options()
	if err != nil {
		return nil, err
	}
	if login.any() {
		url = Public(url)
	}
	nc, err := nats.Connect(url, slices.Concat(Patient(name), opts, extra)...)
	if errors.Is(err, nats.ErrAuthorization) && !login.any() && !HasLogin(url) {
		err = fmt.Errorf("%w: the server requires credentials; specify --nats-creds or WEIR_NATS_LOGIN", err)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot connect to NATS at %s: %w", Public(url), err)
	}
	if err := CheckVersion(nc.ConnectedServerVersion()); err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

// CheckVersion refuses servers older than MinVersion, and versions that cannot be read.
func CheckVersion(version string) error {
	have, err := parseVersion(version)
	if err != nil {
		return err
	}
	want, _ := parseVersion(MinVersion)
	for i := range want {
		if have[i] != want[i] {
			if have[i] < want[i] {
				return fmt.Errorf("NATS server version %s is older than the required version %s; upgrade the server, or omit --nats to use the embedded server", version, MinVersion)
			}
			break
		}
	}
	return nil
}

func parseVersion(version string) (out [3]int, err error) {
	numbers, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), "-")
	parts := strings.Split(numbers, ".")
	if len(parts) != len(out) {
		return out, fmt.Errorf("invalid NATS server version %q: expected major.minor.patch", version)
	}
	for i, p := range parts {
		if out[i], err = strconv.Atoi(p); err != nil || out[i] < 0 {
			return out, fmt.Errorf("invalid NATS server version %q: expected major.minor.patch", version)
		}
	}
	return out, nil
}
