#!/bin/sh
# Runs the tests of the MySQL connectors against the MariaDB of a Debian release, in a chroot. Requires root and debootstrap.
set -eu
release=$1
shift
root=/tmp/weir-mariadb-$release
if ! [ -e "$root/installed" ]; then
    debootstrap --variant=minbase --include=mariadb-server-core,mariadb-client-core "$release" "$root" >/dev/null
    echo "127.0.0.1 localhost" >"$root/etc/hosts"
    touch "$root/installed"
fi
chroot "$root" mariadbd --version
CGO_ENABLED=0 go test -c -o "$root/mysql.test" ./platform/connectors/mysql
CI=1 TMPDIR=/tmp chroot "$root" /mysql.test -test.timeout 20m -test.skip AgainstMySQL "$@"
