package clusterfiles

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

const (
	caYears     = 10
	serverYears = 2 // Apple's TLS clients reject more than 825 days
	clockSkew   = time.Hour
)

type keyPair struct {
	tls.Certificate
	pem []byte // of the certificate
}

func template(name string, years int) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(years, 0, 0), BasicConstraintsValid: true}
}

func caTemplate() *x509.Certificate {
	c := template("Weir cluster CA", caYears)
	c.IsCA, c.MaxPathLenZero, c.KeyUsage = true, true, x509.KeyUsageCertSign
	return c
}

func serverTemplate(host string) *x509.Certificate {
	c := template(host, serverYears)
	c.KeyUsage, c.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	if ip := net.ParseIP(host); ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{host}
	}
	return c
}

// keyPair returns the contents of NAME.key and NAME.pem. Without an issuer, the certificate is self-signed.
func (d *directory) keyPair(name string, template *x509.Certificate, issuer *keyPair) keyPair {
	key := d.ensure(name+".key", func() ([]byte, error) {
		if _, err := os.Stat(filepath.Join(d.path, name+".pem")); err == nil {
			return nil, fmt.Errorf("the key of the existing certificate %s.pem is missing; restore it", name)
		}
		return newKey()
	})
	certificate := d.ensure(name+".pem", func() ([]byte, error) { return issue(template, key, issuer) })
	pair, err := tls.X509KeyPair(certificate, key)
	if err == nil && issuer != nil {
		err = errors.Join(pair.Leaf.VerifyHostname(template.Subject.CommonName), pair.Leaf.CheckSignatureFrom(issuer.Leaf))
	}
	d.fail(name+".pem", err)
	return keyPair{pair, certificate}
}

func newKey() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

func issue(template *x509.Certificate, keyPEM []byte, issuer *keyPair) ([]byte, error) {
	block, _ := pem.Decode(keyPEM)
	if block == nil {
		return nil, errors.New("its key is not in PEM format")
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	signer := tls.Certificate{Leaf: template, PrivateKey: key}
	if issuer != nil {
		signer = issuer.Certificate
	}
	der, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}
