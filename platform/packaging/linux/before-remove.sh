#!/bin/sh
# Stops the services on removal, but not on upgrade. On removal, Debian passes "remove" and RPM passes 0.
set -e
case "$1" in remove | 0) ;; *) exit 0 ;; esac
[ -d /run/systemd/system ] || exit 0
systemctl disable --now weir-server.service weir-worker.service
