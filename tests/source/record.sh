#!/usr/bin/env bash
# Records both versions of the programs in `shop` again. The argument is the URL of a server without profiles.
# Run `cargo xtask test -p tests --all compat::` first, which installs the SDKs.
set -euo pipefail
cd "$(dirname "$0")"
url=$1
here=$PWD
sdks=$here/../../target/tmp/compat
flamectl=$here/../../target/debug/flamectl

save() { # SERVICE TYPE
    "$flamectl" --url "$url" query "$1" --type "$2" --from "$((started - 10))" -o pprof -f "$here/recordings/$1-$version.pb.gz"
}

for version in v1 v2; do
    # As in an image, each service is built alone, in a folder that says nothing about the repository.
    build=$(mktemp -d /tmp/build.XXXX)
    for service in cart:1 tax:2 stock:3 web:4 search:5; do cp -r "shop/services/${service%:*}" "$build/${service#*:}"; done
    if [ $version = v2 ]; then
        find "$build" -name '*.go' -o -name '*.py' -o -name '*.java' -o -name '*.js' -o -name '*.rs' |
            while read -r file; do sed -i '1s/^/\n\n\n/' "$file"; done
    fi
    started=$(date +%s)

    go -C "$build/1" run -buildvcs=false . "$here/recordings/cart-$version.pb.gz"

    (cd "$build/2" && "$FLAMESTORE_TEST_PYTHON" app.py "$url")
    save tax cpu

    javac -d "$build/3/classes" "$build/3/src/main/java/org/example/stock/Count.java"
    PYROSCOPE_APPLICATION_NAME=stock PYROSCOPE_SERVER_ADDRESS=$url PYROSCOPE_FORMAT=jfr PYROSCOPE_PROFILER_EVENT=itimer \
        PYROSCOPE_UPLOAD_INTERVAL=1s java "-javaagent:$sdks/java/agent.jar" -cp "$build/3/classes" org.example.stock.Count
    save stock cpu

    cp -r "$sdks/node/node_modules" "$build/4"
    (cd "$build/4" && node server.js "$url")
    save web cpu

    cp ../compat/rust/Cargo.{toml,lock} "$build/5"
    sed -i s/flamestore-compat/search/ "$build"/5/Cargo.{toml,lock}
    (cd "$build/5" && cargo run --quiet --target-dir "$sdks/rust" --config profile.dev.package.search.debug=true -- "$url")
    save search cpu

    rm -r "$build"
    # SDKs round the start of a profile down to ten seconds, and the versions must stay apart.
    [ $version = v2 ] || sleep 21
done
