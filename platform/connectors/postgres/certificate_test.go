package postgres

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"testing"
)

func TestTheClientCertificateIsPresented(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	certificate, certificateErr := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	options, err := json.Marshal(map[string]string{
		"url": "postgres://u@db/shop?sslmode=require", "table": "t",
		"certificate":     string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"certificate_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
	})
	if err := errors.Join(certificateErr, keyErr, err); err != nil {
		t.Fatal(err)
	}
	v, err := sinkSpec.Read(options)
	if err != nil {
		t.Fatal(err)
	}
	s, err := serverOf(sinkSpec, v)
	if err != nil {
		t.Fatal(err)
	}
	ours, theirs := net.Pipe()
	s.Dial = func(context.Context, string, string) (net.Conn, error) { return ours, nil }
	presented := make(chan []*x509.Certificate, 1)
	go func() {
		defer func() { _ = theirs.Close() }()
		_, _ = io.CopyN(io.Discard, theirs, 8) // SSLRequest
		_, _ = theirs.Write([]byte{'S'})
		secure := tls.Server(theirs, &tls.Config{MinVersion: tls.VersionTLS12, Certificates: s.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true})
		_ = secure.HandshakeContext(t.Context())
		presented <- secure.ConnectionState().PeerCertificates
	}()
	_, err = s.connect(t.Context(), nil) // fails once the handshake is over
	if got := <-presented; len(got) != 1 || !bytes.Equal(got[0].Raw, certificate) {
		t.Errorf("the server received %d certificates: %v", len(got), err)
	}
}
