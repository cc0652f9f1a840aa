#!/usr/bin/env bash
# Cargo's wrapper of rustc in build.sh. It adds the flags of a stage, so that cargo sees the same build in both: the symbol names then match
# the profile, and the build scripts and their C libraries are compiled once.
if [[ " $* " != *" --target "* ]]; then
    exec "$@"
elif [[ $ASSENT_DIST_STAGE == optimized ]]; then
    exec "$@" ${ASSENT_DIST_PROFILE:+"-Cprofile-use=$ASSENT_DIST_PROFILE"}
fi
# Instrumentation precedes LTO, so the profile does not need it. The programs that only drive the training need no optimization.
no_lto=(-C lto=off -C linker-plugin-lto=no)
if [[ " $ASSENT_DIST_TRAINED " == *" ${CARGO_PKG_NAME:-} "* ]]; then
    exec "$@" "${no_lto[@]}" -C profile-generate
fi
exec "$@" "${no_lto[@]}" -C opt-level=0
