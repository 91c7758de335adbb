#!/bin/sh
# Reloads the systemd units, and restarts running services after an upgrade. Debian passes "configure" and the previous
# version, if any. RPM passes the number of installed versions.
set -e
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
case "$1 $2" in
"configure "?* | [2-9]*)
    systemctl try-restart weir-server.service || :
    systemctl try-restart weir-worker.service || :
    ;;
esac
