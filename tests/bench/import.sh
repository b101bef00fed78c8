#!/usr/bin/env bash
# Measures an import: import.sh FOLDER_OF_PROGRAMS CPU_PROFILE v1|v2 HOURS [PERCENT]
# Each of 2,400 profiles an hour has PERCENT of the stacks of the profile. Live pushes run beside the import.
set -euo pipefail
programs=$(realpath "$1") profile=$(realpath "$2") work=$(mktemp -d)
cd "$(dirname "$0")/../.."
trap 'kill "${live:-}" "${server:-}" 2>/dev/null; wait; rm -rf "$work"' EXIT
FLAMESTORE_IMPORT_BUCKET=$work/source FLAMESTORE_IMPORT_PROFILE=$profile FLAMESTORE_IMPORT_STORAGE=$3 FLAMESTORE_IMPORT_HOURS=$4 \
    FLAMESTORE_IMPORT_PERCENT=${5:-100} FLAMESTORE_IMPORT_PROFILES_PER_HOUR=2400 cargo xtask test import::write_a_large_bucket >&2

cd "$work"
port=${PORT:-14640}
export FLAMESTORE_URL=http://127.0.0.1:$port
"$programs/flamestore" -memory-limit=$((384 << 20)) -server.http-listen-address=127.0.0.1 "-server.http-listen-port=$port" \
    -server.grpc-listen-address=127.0.0.1 "-server.grpc-listen-port=$((port + 1))" >log 2>&1 &
server=$!
curl --silent --fail --retry 30 --retry-delay 1 --retry-all-errors "$FLAMESTORE_URL/ready" >/dev/null
while sleep 0.2; do
    curl --silent --output /dev/null --write-out '%{http_code}\n' --data 'main;work 1' "$FLAMESTORE_URL/ingest?name=live"
done >statuses &
live=$!

/usr/bin/time --format 'flamectl: %U s user, %S s system, %M KiB at most, %e s in all' "$programs/flamectl" import pyroscope source
# A deletion flushes the heads.
curl --silent --fail --request POST "$FLAMESTORE_URL/api/v1/delete?query=%7Bservice_name%3D%22none%22%7D&from=1&until=now" >/dev/null
awk -v ticks="$(getconf CLK_TCK)" '{ print "server:", ($14 + $15) / ticks, "s of CPU" }' "/proc/$server/stat"
grep VmHWM "/proc/$server/status"
echo "live pushes by status:" && sort statuses | uniq -c
