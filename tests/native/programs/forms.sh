#!/usr/bin/env bash
# Makes one form of debug information in the current folder: NAME runs, NAME.upload goes to the server, and NAME.full is the
# reference. Usage: forms.sh NAME FORM LINKER_FLAG...
set -euo pipefail
name=$1 form=$2
shift 2

if [ ! -f basket.o ]; then
    flags=(-O2 -fPIC -c "$(dirname "$0")/basket.c")
    cc -gdwarf-5 "${flags[@]}" -o basket.o
    cc -gdwarf-4 -gsplit-dwarf "${flags[@]}" -o split.o
fi
object=basket.o
[[ $form != dwp* ]] || object=split.o
cc "$@" -rdynamic "-Wl,--build-id=0x$(sha1sum <<<"$name" | cut -c 1-40)" $object -o "$name.full"
strip "$name.full" -o "$name"
cp "$name.full" "$name.upload"

case $form in
whole) ;;
objcopy | alloy) objcopy --only-keep-debug --compress-debug-sections "$name.upload" ;;
eu-strip) eu-strip -f "$name.upload" -o "$name" "$name.full" ;;
symbols) strip --strip-debug "$name.upload" ;;
exports) cp "$name" "$name.upload" ;;
mini)
    objcopy --only-keep-debug "$name.full" "$name.mini"
    objcopy --strip-debug --wildcard --strip-symbol 'step_*' "$name.mini"
    xz "$name.mini"
    objcopy --add-section ".gnu_debugdata=$name.mini.xz" "$name" "$name.upload"
    ;;
dwz*)
    objcopy --only-keep-debug "$name.upload"
    cp "$name.upload" "$name.other"
    version=()
    [ "$form" != dwz-5 ] || version=(--dwarf-5)
    dwz "${version[@]}" --relative --multifile "$name.shared" "$name.upload" "$name.other"
    objcopy --compress-debug-sections "$name.shared"
    [ "$form" != dwz-alone ] || rm "$name.shared"
    ;;
dwp) dwp split.dwo -o "$name.dwp" ;;
dwp-alone) ;;
patchelf) patchelf --set-rpath "/opt/$(printf '%05000d' 0)" "$name" ;;
*) echo "unknown form: $form" >&2 && exit 2 ;;
esac
