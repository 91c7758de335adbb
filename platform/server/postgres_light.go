//go:build light

package server

import "errors"

func (c *controllerRole) servePostgres() (string, error) {
	if c.options.Postgres == "" {
		return "", nil
	}
	return "", errors.New("--postgres is not available because this binary was built with -tags light; rebuild without that tag")
}
