# shellcheck shell=bash
# What `.ci/run` and `.ci/stage2` share.
set -euo pipefail
cd "$(dirname "$0")/.."
export CI=true
exec </dev/null

# Background jobs ignore Ctrl-C, and would start their next check.
trap 'jobs -p | xargs -r kill 2>/dev/null || true' EXIT

status=0
COSTS=$PWD/coverage/costs-$(basename "$0").txt
FAILED=$PWD/coverage/failed-$(basename "$0").txt
export COSTS
mkdir -p coverage
rm -f "$COSTS" "$FAILED"

# Runs a command that leaves no report of tests. Its failure counts in the last line.
check() { "$@" || echo "$*" >>"$FAILED"; }

# Checks use the time in which the build and the tests leave a core idle.
# They allocate much, so a larger heap saves them garbage collections.
beside() { NODE_OPTIONS="--max-semi-space-size=64 --max-old-space-size=8192" check nice "$@"; }

# Counts the tests in these reports, and exits.
finish() {
  wait
  echo "The ten costliest files, in processor time:"
  sort -rn "$COSTS" | sed -n 1,10p || true
  FAILED=$FAILED STATUS=$status node .ci/count.js "$@" || status=$?
  exit "$status"
}
