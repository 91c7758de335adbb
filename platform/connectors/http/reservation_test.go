package http

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestAPolledResponseIsReserved(t *testing.T) {
	body := "[" + strings.Repeat(`{"id":1,"text":"`+strings.Repeat("x", 1000)+`"},`, 2000) + "{}]"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
	defer server.Close()
	spec := connector.Spec{Fields: sourceSpec.Fields}
	options, err := spec.Read([]byte(`{"url":"` + server.URL + `","poll_interval":"1h","timeout":"1m"}`))
	if err != nil {
		t.Fatal(err)
	}
	for limit, fits := range map[int64]bool{4 << 20: false, 8 << 20: true} {
		account := memory.NewRoot(limit)
		_, open, err := openReading(spec, connector.Env{Dial: new(net.Dialer).DialContext, Memory: account}, options)
		if err != nil {
			t.Fatal(err)
		}
		inbox, err := open(t.Context(), messaging.StartPosition{})
		if fits != (err == nil) || !fits && (!errors.As(err, new(*memory.LimitError)) || !errors.Is(err, connector.ErrPermanent)) {
			t.Fatalf("with a limit of %d: %v", limit, err)
		}
		if fits {
			if used := int(account.Used()); used < len(body) || used > 2*len(body) {
				t.Errorf("%d bytes are reserved for a response of %d", used, len(body))
			}
			inbox.Close()
		}
		if account.Used() != 0 {
			t.Errorf("%d bytes remain reserved", account.Used())
		}
	}
}
