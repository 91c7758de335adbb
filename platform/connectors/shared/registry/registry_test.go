package registry

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

func client(t *testing.T, s *registrytest.Server, login string) *Client {
	t.Helper()
	c, err := New(Config{URL: s.URL + "/", Login: login, Dial: new(net.Dialer).DialContext})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestASchemaIsFetchedOnceWithItsReferences(t *testing.T) {
	s := registrytest.Start(t)
	s.Add("base", registrytest.Schema{Text: "B"})
	s.Add("left", registrytest.Schema{Text: "L", Needed: []registrytest.Reference{{Name: "b", Subject: "base", Version: 1}}})
	id := int32(s.Add("top", registrytest.Schema{Text: "T", Kind: "PROTOBUF", Needed: []registrytest.Reference{{Name: "l", Subject: "left", Version: 1}, {Name: "b", Subject: "base", Version: 1}}}))
	s.GoAway(2)
	c := client(t, s, "")
	want := format.Schema{ID: id, Kind: "PROTOBUF", Text: "T", Needed: []format.Needed{{Name: "b", Text: "B"}, {Name: "l", Text: "L"}}}
	for range 3 {
		if got, err := c.Find(id); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v, %v", got, err)
		}
	}
	if n := len(s.Asked()); n != 5 { // two of them failed
		t.Errorf("it was asked %d times: %v", n, s.Asked())
	}
	var wrong *format.Error
	if _, err := c.Find(id + 1); !errors.As(err, &wrong) || !strings.Contains(err.Error(), "schema 103 not found") {
		t.Error(err)
	}
}

func TestAccessErrorsAreExplained(t *testing.T) {
	s := registrytest.Start(t)
	s.Password = "right"
	id := int32(s.Add("a", registrytest.Schema{Text: "A"}))
	if _, err := client(t, s, "weir:right").Find(id); err != nil {
		t.Error(err)
	}
	var unready *format.Unready
	if _, err := client(t, s, "weir:wrong").Find(id); !errors.As(err, &unready) || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "registry_credentials") {
		t.Error(err)
	}
	for address, why := range map[string]string{"registry:8081": "invalid schema registry URL", "http://u:p@registry": "must not contain credentials"} {
		if _, err := New(Config{URL: address}); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestASchemaThatIsRegisteredAgainKeepsItsID(t *testing.T) {
	s := registrytest.Start(t)
	c := client(t, s, "")
	first, err := c.Register(t.Context(), "b-value", "AVRO", "X")
	if err != nil {
		t.Fatal(err)
	}
	again, err := c.Register(t.Context(), "b-value", "AVRO", "X")
	if err != nil || first != again || !slices.Contains(s.Asked(), "POST /subjects/b-value/versions") {
		t.Errorf("%d, then %d, %v: %v", first, again, err, s.Asked())
	}
	s.Freeze()
	if _, err := c.Register(t.Context(), "c", "AVRO", "Y"); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "incompatible with earlier versions") {
		t.Error(err)
	}
}

func TestOnlyAnUnknownSchemaIDBlamesTheRecord(t *testing.T) {
	s := registrytest.Start(t)
	good := int32(s.Add("a", registrytest.Schema{Text: "A"}))
	dangling := int32(s.Add("b", registrytest.Schema{Text: "B", Needed: []registrytest.Reference{{Name: "x", Subject: "gone", Version: 1}}}))
	if _, err := client(t, s, "").Find(dangling); !errors.As(err, new(*format.Unready)) || !strings.Contains(err.Error(), "gone") {
		t.Errorf("missing reference: %v", err)
	}
	s.URL += "/wrong/path"
	c := client(t, s, "")
	_, read := c.Find(good)
	_, written := c.Register(t.Context(), "a", "AVRO", "A")
	if !errors.As(read, new(*format.Unready)) {
		t.Errorf("wrong path: %v", read)
	}
	for _, err := range []error{read, written} {
		if err == nil || connector.ClassOf(err) != connector.Transient || !strings.Contains(err.Error(), "check the registry URL") {
			t.Errorf("wrong path: %v", err)
		}
	}
}

func TestReadOnlyCredentialsFindARegisteredSchema(t *testing.T) {
	s := registrytest.Start(t)
	s.ReadOnly = true
	want := int32(s.Add("a", registrytest.Schema{Text: "A"}))
	c := client(t, s, "")
	if id, err := c.Register(t.Context(), "a", "AVRO", "A"); err != nil || id != want {
		t.Errorf("ID %d, want %d (%v)", id, want, err)
	}
	if _, err := c.Register(t.Context(), "a", "AVRO", "B"); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "register the schema in advance") {
		t.Error(err)
	}
}

func TestMutualTLS(t *testing.T) {
	s := registrytest.Start(t)
	id := int32(s.Add("a", registrytest.Schema{Text: "A"}))
	secure := httptest.NewUnstartedServer(s)
	secure.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS12}
	secure.StartTLS()
	t.Cleanup(secure.Close)
	cfg := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: secure.TLS.Certificates, MinVersion: tls.VersionTLS12}
	cfg.RootCAs.AddCert(secure.Certificate())
	c, err := New(Config{URL: secure.URL, TLS: cfg, Dial: new(net.Dialer).DialContext})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if got, err := c.Find(id); err != nil || got.Text != "A" {
		t.Errorf("%+v, %v", got, err)
	}
}
