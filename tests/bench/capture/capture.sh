#!/bin/bash
# Captures the corpus of real Go profiles: capture.sh CORPUS_DIR [NAME=http://host:port ...]
# Without servers: a web service, the Go compiler and the benchmarks of net/http.
# NAME=URL adds the profiles that a running server offers at /debug/pprof (put it under load meanwhile).
set -eu
C=$1; shift
T=$(mktemp -d); HERE=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$C"
if [ $# = 0 ]; then
  (cd "$HERE/.." && go build -o "$T/webapp" ./capture/webapp)
  "$T/webapp" -d 25s -out "$C/webapp"
  # The compiler, compiling net/http (only that package is rebuilt, its flags differ).
  mkdir -p "$C/compiler" "$T/p/heapdir"
  go build -o /dev/null -gcflags="net/http=-cpuprofile=$T/p/cpu -c=2" net/http
  go build -o /dev/null -gcflags="net/http=-memprofile=$T/p/heapdir -memprofilerate=65536 -c=2" net/http
  # A folder makes the compiler write protobuf. The largest file is the profile of net/http.
  cp "$(find "$T/p/heapdir" -type f -printf '%s %p\n' | sort -n | tail -1 | cut -d' ' -f2-)" "$T/p/heap"
  go build -o /dev/null -gcflags="net/http=-mutexprofile=$T/p/mutex -c=2" net/http
  go build -o /dev/null -gcflags="net/http=-blockprofile=$T/p/block -c=2" net/http
  mkdir -p "$C/nethttp"
  (cd "$T" && go test -run '^$' -bench 'Server|Client|Read|Header' -benchtime 300ms \
     -cpuprofile cpu -memprofile heap -mutexprofile mutex -blockprofile block -blockprofilerate 10000 net/http >/dev/null)
  for k in cpu heap mutex block; do
    [ ! -s "$T/p/$k" ] || go tool pprof -proto -output "$C/compiler/$k.pb.gz" "$T/p/$k" >/dev/null
    go tool pprof -proto -output "$C/nethttp/$k.pb.gz" "$T/$k" >/dev/null
  done
fi
for s in "$@"; do
  n=${s%%=*}; u=${s#*=}; mkdir -p "$C/$n"
  curl -sf "$u/debug/pprof/profile?seconds=20" -o "$C/$n/cpu.pb.gz"
  for k in heap goroutine mutex block; do curl -sf "$u/debug/pprof/$k" -o "$C/$n/$k.pb.gz"; done
done
# A program that cannot give one of the profiles borrows the web service's.
for d in "$C"/*/; do for k in cpu heap goroutine mutex block; do
  [ "$(stat -c %s "$d$k.pb.gz" 2>/dev/null || echo 0)" -gt 1000 ] || cp "$C/webapp/$k.pb.gz" "$d$k.pb.gz"; done; done
rm -rf "$T"; ls -l "$C"/*
