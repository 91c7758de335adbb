package mqtt

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// broker holds the address of a broker and the credentials for it.
type broker struct {
	address        string
	user, password string
	tls            *tls.Config // nil without TLS
	dial           func(ctx context.Context, network, address string) (net.Conn, error)
	log            *slog.Logger
}

func brokerOf(spec connector.Spec, env connector.Env, v connector.Values) (*broker, error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "mqtt" && u.Scheme != "mqtts" || u.Hostname() == "" {
		return nil, spec.Fault("url", "invalid broker URL: expected a URL such as mqtt://broker.example.com:1883")
	}
	if _, has := u.User.Password(); has {
		return nil, spec.Fault("url", "the URL must not contain a password: store it with weir secret set NAME and set password to ${secret:NAME}")
	}
	b, port := &broker{user: v.Text("username"), password: v.Text("password"), dial: env.Dial, log: env.Log}, "1883"
	if b.tls, err = tlsoptions.Of(spec, v, u.Scheme, "mqtts"); err != nil {
		return nil, err
	}
	if b.tls != nil {
		b.tls.ServerName, port = u.Hostname(), "8883"
	}
	b.address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
	return b, nil
}

// reasonError is a failure that the broker reported with a reason code (MQTT 5.0, section 2.4).
type reasonError struct {
	code byte
	text string
}

func (r reasonError) Error() string { return fmt.Sprintf("%s (reason code 0x%x)", r.text, r.code) }

// permanent reports whether the failure requires a configuration change.
func (r reasonError) permanent() bool {
	switch r.code {
	case packets.DisconnectNormalDisconnection, packets.DisconnectUnspecifiedError, packets.DisconnectImplementationSpecificError,
		packets.ConnackServerUnavailable, packets.DisconnectServerBusy, packets.DisconnectServerShuttingDown,
		packets.DisconnectKeepAliveTimeout, packets.DisconnectReceiveMaximumExceeded, packets.DisconnectMessageRateTooHigh,
		packets.DisconnectQuotaExceeded, packets.DisconnectAdministrativeAction, packets.DisconnectUseAnotherServer,
		packets.DisconnectConnectionRateExceeded, packets.DisconnectMaximumConnectTime:
		return false
	}
	return true
}

// explain classifies an error and adds the broker's address.
func (b *broker) explain(err error) error {
	return outage.Explain(err, b.address, func(err error) error {
		var r reasonError
		switch {
		case errors.Is(err, paho.ErrInvalidArguments): // the broker lacks a feature, such as QoS 1 or retained messages
			return connector.Permanentf(err, "MQTT broker %s: %v", b.address, err)
		case errors.As(err, &r):
			return &connector.Fault{Text: fmt.Sprintf("MQTT broker %s: %v", b.address, err), Err: err, Permanent: r.permanent()}
		}
		return nil
	})
}
