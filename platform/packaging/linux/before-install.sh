#!/bin/sh
# Creates the service user. The user is kept when the package is removed, because it owns the data.
set -e
getent group weir >/dev/null || groupadd --system weir
getent passwd weir >/dev/null || useradd --system --gid weir --home-dir /var/lib/weir --no-create-home \
    --shell /usr/sbin/nologin --comment Weir weir
