#!/bin/sh
# workspace.sh DIRECTORY checks out this clone's HEAD in a directory that is reused between CI runs.
#
# The caches of the Go compiler, the linter and the toolchains are keyed by absolute paths, so a clone in a new directory
# cannot use them. Only the directories in bin, which contain tools and their caches, survive from an earlier run.
set -eu
workspace=$1 commit=$(git rev-parse HEAD)
if [ ! -e "$workspace" ]; then
    git clone --quiet --no-checkout --config weir.workspace=true . "$workspace"
elif [ "$(git config --file "$workspace/.git/config" weir.workspace)" != true ]; then
    echo "$workspace is not a CI workspace; set WEIR_CI_WORKSPACE to a directory that does not exist" >&2
    exit 1
fi
git -C "$workspace" fetch --quiet "$PWD" HEAD
cd "$workspace"
git checkout --quiet --force --detach "$commit"
git clean --quiet -ffdx --exclude '/bin/*/'

# These scripts do not replace a tool whose version has changed.
installers=$(git rev-parse HEAD:.ci/tools.sh HEAD:.ci/types.sh HEAD:.ci/typescript.sh HEAD:.ci/packaging.sh | cksum)
if [ "$(git config weir.installers)" != "$installers" ]; then
    rm -rf bin
    git config weir.installers "$installers"
fi
