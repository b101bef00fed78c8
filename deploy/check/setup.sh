# shellcheck shell=bash
# Sourced by the checks in this folder. Restarts them in new mount and network namespaces, so that Podman cannot change the network of the
# host or connect to other machines. Images, networks and volumes are removed at the end. Requires root. Sets $work to a temporary folder.
set -euo pipefail
if [ -z "${FLAMESTORE_NAMESPACE:-}" ]; then
    FLAMESTORE_NAMESPACE=1 exec unshare --mount --net "$0" "$@"
fi
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
mkdir -p /run/containers
mount -t tmpfs tmpfs /run/containers
ip link set lo up

work=$(mktemp -d)
mkdir "$work/networks"
cat >"$work/containers.conf" <<CONF
[containers]
default_ulimits = ["nofile=1024:20000", "nproc=32768:32768"]
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
CONF
printf '[storage]\ndriver = "overlay"\nrunroot = "%s"\ngraphroot = "%s"\n' "$work/run" "$work/root" >"$work/storage.conf"
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf

clean() {
    podman pod kill --all >/dev/null 2>&1 || true
    podman pod rm --all --force >/dev/null 2>&1 || true
    podman rm --all --force --time 5 >/dev/null 2>&1 || true
    umount "$work/root/overlay" 2>/dev/null || true
    rm -rf "$work"
}
trap clean EXIT

# Without systemd, Podman prints this warning for each container with a health check.
exec </dev/null 2> >(grep --line-buffered --invert-match 'systemd connection' >&2)

say() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }
fail() { # prints the end of each log
    local container
    for container in $(podman ps --all --quiet); do
        podman ps --all --noheading --filter "id=$container" --format '-- {{.Names}}: {{.Status}}'
        podman logs --tail 5 "$container" 2>&1 || true
    done
    echo "FAILED: $*"
    exit 1
}
until_ok() { # repeats a command for up to two minutes until it succeeds
    for _ in $(seq 240); do if "$@" >/dev/null 2>&1; then return; fi; sleep 0.5; done
    "$@" || fail "$*"
}

build() { # FOLDER NAME
    buildah bud --quiet --format docker --timestamp 0 --tag "$2" "$1" >/dev/null
}
# Builds an image from a program on this machine, so that no image registry is needed.
pack() { # PROGRAM NAME [LINE OF THE DOCKERFILE...]
    local program folder file
    program=$(command -v "$1") || fail "$1 is not installed"
    folder=$work/images/$1
    mkdir -p "$folder/empty"
    for file in "$program" $(ldd "$program" 2>/dev/null | grep --only-matching '/[^ ]*'); do
        install -D "$file" "$folder/root$file"
    done
    printf '%s\n' 'FROM scratch' 'COPY root/ /' "ENTRYPOINT [\"$program\"]" "${@:3}" >"$folder/Dockerfile"
    build "$folder" "$2"
}
s3_image() { pack versitygw docker.io/versity/versitygw:v1.8.0; }

# The clients below send the token in $token and the tenant in $tenant, if these are set, and use the scheme in $scheme.
scheme=http
client() { curl --fail --silent ${token:+--oauth2-bearer "$token"} ${tenant:+--header "X-Scope-OrgID: $tenant"} "$@"; }
status() { client --output /dev/null --write-out '%{http_code}' "$1" || true; }
ready() { curl --fail --silent "$scheme://$1/ready"; }
push() { # ADDRESS SERVICE
    local now; now=$(date +%s)
    printf 'main;work 30\nmain;idle 5\n' | client --data-binary @- \
        "$scheme://$1/ingest?name=$2.cpu&format=folded&from=$((now - 10))&until=$now"
}
total() { # ADDRESS QUERY
    client --get --data-urlencode "query=$2" "$scheme://$1/pyroscope/render?from=now-1h&until=now" |
        jq .flamebearer.numTicks
}
holds() { # ADDRESS SERVICE: succeeds if the profile of `push` is there exactly once
    local got; got=$(total "$@")
    [ "$got" = 350000000 ] || { echo "$2 at $1 has ${got:-no answer}"; return 1; }
}
