#!/bin/sh
# Renders the Helm chart in common configurations, validates it against the Kubernetes schemas, and tests the
# Prometheus rules with promtool. The tests of platform/tools/kubernetes run the chart's containers.
set -eu
helm=$PWD/bin/kubernetes-server/bin/helm
validate=$PWD/bin/kubernetes
promtool=$PWD/bin/prometheus/usr/bin/promtool
missing() {
    echo "$1 is missing, so $2 is not checked" >&2
    [ -z "${CI:-}" ] || exit 1
}

if [ ! -x "$validate/bin/kubernetes-validate" ]; then
    python3 -m venv "$validate"
    "$validate/bin/pip" install --quiet --disable-pip-version-check kubernetes-validate==1.37.0
fi
if [ -x "$helm" ]; then
    chart=platform/packaging/kubernetes/weir
    "$helm" lint --quiet "$chart"
    "$helm" template one "$chart" >bin/one.yaml
    "$helm" template three "$chart" --set controllers.replicas=3,nats.install=true,blob='s3://bucket?region=x',tls.secret=tls,workers.replicas=5 \
        --set workers.maxReplicas=9,workers.storageClass=fast,tls.raft=true,pipelines.namespaces.team=team \
        --set 'networkPolicy.enabled=true,networkPolicy.from[0].ipBlock.cidr=10.0.0.0/8' >bin/three.yaml
    "$helm" template embedded "$chart" --set controllers.replicas=3,nats.embedded=true,blob=s3://bucket,tls.secret=tls \
        --set workers.replicas=0,networkPolicy.enabled=true >bin/embedded.yaml
    "$validate/bin/kubernetes-validate" --strict --quiet bin/one.yaml bin/three.yaml bin/embedded.yaml
    if "$helm" template no "$chart" --set controllers.replicas=3 2>/dev/null; then
        echo "the chart accepted three controllers without a shared NATS cluster" >&2
        exit 1
    fi
else missing Helm "the chart"; fi

if [ ! -x "$promtool" ]; then
    mkdir -p bin/prometheus
    { cd bin/prometheus && apt-get download prometheus && dpkg -x prometheus_*.deb .; } >/dev/null 2>&1 || true
    cd "${promtool%/bin/prometheus/*}"
fi
if [ -x "$promtool" ]; then
    "$promtool" test rules platform/packaging/observe/alerts_test.yaml
else missing "promtool (of Debian's package prometheus)" "alerts"; fi
