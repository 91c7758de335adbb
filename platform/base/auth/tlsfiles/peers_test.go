package tlsfiles_test

import (
	"io"
	"testing"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/auth/tlstest"
)

func TestAPeerAtAnIPAddressMayPresentAClusterName(t *testing.T) {
	ca, foreign := tlstest.NewAuthority(t, "ca"), tlstest.NewAuthority(t, "foreign")
	client := open(t, tlsfiles.Files{CA: ca.File}, io.Discard)
	client.SetClusterNames("weir-0.controllers.test", "192.0.2.1")
	files := func(cert, key string) tlsfiles.Files { return tlsfiles.Files{Cert: cert, Key: key} }
	for name, c := range map[string]struct {
		files    tlsfiles.Files
		host     string
		accepted bool
	}{
		"its address":                   {files(ca.Pair(soon)), "127.0.0.1", true},
		"the cluster name":              {files(ca.PairFor("*.controllers.test")), "127.0.0.1", true},
		"another name":                  {files(ca.PairFor("shop.test")), "127.0.0.1", false},
		"another address":               {files(ca.Pair(soon)), "127.0.0.2", false},
		"another CA":                    {files(foreign.PairFor("*.controllers.test")), "127.0.0.1", false},
		"an expired certificate":        {files(ca.Pair(soon.AddDate(0, 0, -1))), "127.0.0.1", false},
		"a host that is dialed by name": {files(ca.PairFor("*.controllers.test")), "localhost", false},
	} {
		config := client.PeerConfig(c.host)
		config.ServerName = c.host
		if _, err := call(t, serve(t, open(t, c.files, io.Discard)), config); (err == nil) != c.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}
