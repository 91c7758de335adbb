package embednats

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

const ownInbox = "_INBOX.me."

func consumerRequest(subject, body string) string {
	return fmt.Sprintf("PUB $JS.API.CONSUMER.%s _INBOX.me.1 %d\r\n%s\r\n", subject, len(body), body)
}

// confinedInputs maps the input of a client to whether it is permitted.
var confinedInputs = map[string]bool{
	"PING\r\nSUB _INBOX.me.> 1\r\nUNSUB 1\r\nPONG\r\n":                            true,
	"PUB own 2\r\nhi\r\npub\town  _INBOX.me.1 0\r\n\r\n":                          true,
	"HPUB own _INBOX.me.1 12 12\r\nNATS/1.0\r\n\r\n\r\n":                          true,
	"PUB own 19\r\nPUB own other 0\r\n\r\n\r\n":                                   true,
	consumerRequest("CREATE.S.c", `{"config":{"ack_policy":"none"}}`):             true,
	consumerRequest("CREATE.S.c", `{"config":{"deliver_subject":"_INBOX.me.d"}}`): true,

	"PUB own other 0\r\n\r\n":                                                                   false,
	"pub\town\tother\t0\n\r\n":                                                                  false,
	"PUB own _INBOX.men.1 0\r\n\r\n":                                                            false,
	"HPUB own other 12 12\r\nNATS/1.0\r\n\r\n\r\n":                                              false,
	"SUB \nPUB own 19\r\nPUB own other 0\r\n\r\n\r\n":                                           false, // NATS reads the first two lines as one
	"MSG own 1 19\r\nPUB own other 0\r\n\r\n\r\n":                                               false,
	"PUB own\r_INBOX.me.1 0\r\n\r\n":                                                            false,
	consumerRequest("CREATE.S", `{"config":{"deliver_subject":"other"}}`):                       false,
	consumerRequest("DURABLE.CREATE.S.c", `{"Config":{"DELIVER_subject":"o"}}`):                 false,
	consumerRequest("CREATE.S", `{"config":{"direct":true}}`):                                   false,
	consumerRequest("CREATE.S.c", `{"config":{"sourcing":true}}`):                               false,
	consumerRequest("CREATE.S.c", `{} {"config":{"deliver_subject":"other"}}`):                  false,
	consumerRequest("CREATE.S.c", strings.Repeat(" ", maxInspectedBytes)+`{}`):                  false,
	"HPUB $JS.API.CONSUMER.CREATE.S 2 36\r\n{}" + `{"config":{"deliver_subject":"o"}}` + "\r\n": false,
}

func filterInChunks(input string, size int) (output string, _ error) {
	c := newConfinement(&Grant{Inbox: ownInbox}, consumerDirectory{})
	for chunk := range slices.Chunk([]byte(input), size) {
		passed, err := c.filter(chunk)
		if output += string(passed); err != nil {
			return output, err
		}
	}
	return output, nil
}

func TestConfinementKeepsResponsesInTheInbox(t *testing.T) {
	for input, permitted := range confinedInputs {
		for _, size := range []int{1, 7, len(input)} {
			output, err := filterInChunks(input, size)
			if permitted != (output == input) || (err == nil) != permitted || err != nil && !errors.Is(err, errNotPermitted) {
				t.Errorf("%.100q in chunks of %d: %v", input, size, err)
			}
		}
	}
}

func FuzzConfinement(f *testing.F) {
	for input := range confinedInputs {
		f.Add(input, uint8(3))
	}
	f.Fuzz(func(t *testing.T, input string, size uint8) {
		whole, wholeErr := filterInChunks(input, len(input)+1)
		if parts, err := filterInChunks(input, int(size)+1); whole != parts || (wholeErr == nil) != (err == nil) {
			t.Errorf("the result depends on the chunks: %q, %v; %q, %v", whole, wholeErr, parts, err)
		}
	})
}

func TestAConfinedClientCannotMakeTheServerPublishElsewhere(t *testing.T) {
	s := start(t, Options{Listen: "127.0.0.1:0", RequireTokens: true})
	s.SetAuthorizer(func(token string) *Grant {
		return &Grant{Publish: []string{"$JS.API.INFO"}, Subscribe: []string{ownInbox + ">"}, Inbox: map[string]string{"confined": ownInbox}[token]}
	})
	for token, want := range map[string]string{"confined": "-ERR 'Permissions Violation for Publish with Reply", "unconfined": "PONG"} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(s.URL(), "nats://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Minute))
		lines := bufio.NewScanner(conn)
		lines.Scan() // the greeting
		// The request arrives before the server has checked the token.
		fmt.Fprintf(conn, "CONNECT {\"verbose\":false,\"auth_token\":%q}\r\nPUB $JS.API.INFO other 0\r\n\r\nPING\r\n", token)
		for lines.Scan() && (lines.Text() == "PING" || strings.HasPrefix(lines.Text(), "INFO ")) {
		}
		if !strings.HasPrefix(lines.Text(), want) {
			t.Errorf("%s: got %q, %v", token, lines.Text(), lines.Err())
		}
	}
}
