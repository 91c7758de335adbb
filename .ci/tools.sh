#!/bin/sh
# Installs the servers and toolchains that the full test suite uses, where it can.
set -eu

# missing WHAT TESTS reports a tool that could not be installed. In CI, this is an error.
missing() {
    echo "cannot install $1; skipping the $2 tests" >&2
    [ -z "${CI:-}" ]
}

# conda DIRECTORY PACKAGES... installs packages from conda-forge.
conda() {
    prefix=$1
    shift
    micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$@" >/dev/null
}

# install PACKAGES... installs packages with apt.
install() {
    command -v apt-get >/dev/null 2>&1 || return 1
    sudo=
    [ "$(id -u)" = 0 ] || sudo=sudo
    export DEBIAN_FRONTEND=noninteractive
    $sudo apt-get update -qq
    $sudo apt-get install -y -qq --no-install-recommends "$@"
}

if ! command -v chromium >/dev/null 2>&1 && ! command -v google-chrome >/dev/null 2>&1 && ! install chromium; then
    missing Chromium browser
fi

# Debian's versions of these are too old.
python3.15 -c 'import venv, ensurepip' 2>/dev/null || missing "Python 3.15 (see https://www.python.org)" Python
command -v npm >/dev/null 2>&1 || missing "Node.js 26 (see https://nodejs.org)" "TypeScript and console"
{ command -v javac && command -v mvn; } >/dev/null 2>&1 || missing "JDK 25 and Maven 3.10 (see https://adoptium.net)" "Java SDK and Kafka"

if ! ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 && ! command -v initdb >/dev/null 2>&1 && ! install postgresql; then
    missing PostgreSQL PostgreSQL
fi

if ! command -v mariadbd >/dev/null 2>&1 && ! install mariadb-server; then
    missing MariaDB MariaDB
fi

if ! command -v redis-server >/dev/null 2>&1 && ! install redis-server; then
    missing Redis Redis
fi

if ! { [ -e /usr/lib/rabbitmq/bin/rabbitmq-server ] && command -v mosquitto; } >/dev/null 2>&1 && ! install rabbitmq-server mosquitto; then
    missing "RabbitMQ and Mosquitto" "RabbitMQ and MQTT"
fi

if ! [ -x bin/kubernetes-server/bin/kube-apiserver ] && ! conda bin/kubernetes-server kubernetes-server etcd kubernetes-helm; then
    missing "kube-apiserver and Helm with micromamba" Kubernetes
fi

if ! [ -x bin/minio-server/bin/minio ] && ! conda bin/minio-server minio-server; then
    missing "MinIO with micromamba" S3
fi

if ! [ -x bin/mysql-server/bin/mysqld ] && ! conda bin/mysql-server mysql-server=8.4; then
    missing "MySQL 8.4 with micromamba" MySQL
fi

sh .ci/pgclients.sh || missing "the PostgreSQL client libraries" "PostgreSQL client"

if ! sh .ci/venv.sh python3.15 bin/pyiceberg pyiceberg==0.12.0 pyarrow==27.0.0 duckdb==2.0.1; then
    missing PyIceberg "Iceberg interoperability"
fi

# released-sdks.sh builds the Python runtime of release 0.4 with these.
if ! { command -v python3.11 && command -v dpkg-source; } >/dev/null 2>&1 && ! install python3.11 python3.11-venv dpkg-dev; then
    missing "Python 3.11 and dpkg-dev" "released SDK"
fi

# The target must match the compiler's release, so it comes from rustup.
if ! [ -d "$(rustc --print target-libdir --target wasm32-unknown-unknown 2>/dev/null)" ] &&
    ! rustup target add wasm32-unknown-unknown 2>/dev/null; then
    missing "the Rust target wasm32-unknown-unknown (see https://rustup.rs)" "Rust SDK"
fi

if [ "$(uname)" = Linux ] && ! command -v rpm >/dev/null 2>&1 && ! install rpm; then
    missing rpm "RPM package"
fi

if [ "$(uname)" = Linux ] && ! { command -v ip && command -v nft; } >/dev/null 2>&1 && ! install iproute2 nftables; then
    missing "iproute2 and nftables" "network partition"
fi

if command -v clang-19 >/dev/null 2>&1 && [ -e /usr/include/wasm32-wasi/stdlib.h ]; then
    exit 0
fi
install clang-19 lld-19 wasi-libc libclang-rt-19-dev-wasm32 ||
    missing "clang 19 with the wasm32 target (on macOS: brew install llvm lld wasi-libc)" "C SDK"
