//go:build !light

package file

import (
	"cmp"
	"errors"

	"github.com/weirstream/weir/platform/connectors/shared/kerberosoptions"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/hdfs"
)

func checkHDFS(path string) error {
	_, err := hdfs.ParseAddress(path)
	return err
}

// openHDFS returns the cluster of an HDFS URL and the key within it.
func openHDFS(env connector.Env, v connector.Values, path string) (Remote, string, error) {
	a, err := hdfs.ParseAddress(path)
	if err == nil {
		a.Kerberos, err = hdfsAuthentication(env, v, a)
	}
	if err != nil {
		return nil, "", err
	}
	files, err := hdfs.OpenFiles(a, env.Dial)
	return files, a.Path, err
}

// hdfsAuthentication selects Kerberos or simple authentication.
func hdfsAuthentication(env connector.Env, v connector.Values, a hdfs.Address) (k hdfs.Kerberos, err error) {
	k = hdfs.DefaultKerberos(a)
	k.NameNode, k.Protection = cmp.Or(v.Text(nameNodeOption), k.NameNode), cmp.Or(v.Text(protectionOption), k.Protection)
	switch {
	case hasKerberosOptions(v) && a.User != "":
		err = errors.New("with Kerberos, the principal determines the HDFS user; remove the user from the URL")
	case k.NameNode != "":
		k.Login, err = kerberosoptions.Login(env, v, "", "")
	case hasKerberosOptions(v):
		err = errors.New("the Kerberos options require " + nameNodeOption + ", such as nn/_HOST")
	case env.Guest && a.User == "":
		err = errors.New("a namespace that is not listed in --share-credentials cannot use the server's HDFS user; specify a user, as in hdfs://USER@NAMENODE/PATH")
	}
	return k, err
}
