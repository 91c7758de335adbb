#!/bin/sh
# Builds the engine that all TypeScript and JavaScript functions share: one WebAssembly module with QuickJS and Weir's
# own part. Usage: build.sh OUT/javascript.wasm [SOURCE].
#
# SOURCE is an unpacked QuickJS. The default is Debian's, from apt-get source. The compiler is clang 19 with wasi-libc,
# as for C functions, unless CC names another. If WORK names a directory, intermediate files are cached there.
set -eu
out=$1 source=${2:-} here=$(cd "$(dirname "$0")" && pwd) suite=trixie
work=${WORK:-}
if [ -z "$work" ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
fi
mkdir -p "$(dirname "$out")" "$work/lists/partial" "$work/download" "$work/headers"

if [ -z "$source" ]; then
    source=$work/source
    if [ ! -e "$source/quickjs.h" ]; then # uses its own sources list, so the system is not modified
        echo "deb-src http://deb.debian.org/debian $suite main" >"$work/sources.list"
        apt="apt-get -q -oDir::Etc::sourcelist=$work/sources.list -oDir::Etc::sourceparts=- -oDir::State::lists=$work/lists -oAPT::Sandbox::User=root"
        $apt update >/dev/null
        (cd "$work/download" && $apt source --download-only quickjs >/dev/null)
        rm -rf "$source"
        dpkg-source --no-check -x "$work"/download/*.dsc "$source" >/dev/null
    fi
fi

# ZIG names the zig executable, which includes wasi-libc. "weir runtime install" uses it.
cc() {
    if [ -n "${ZIG:-}" ]; then "$ZIG" cc -g0 "$@"; else "${CC:-clang-19}" --sysroot=/usr "$@"; fi
}

: >"$work/headers/setjmp.h" # QuickJS includes it but does not use it
# QuickJS omits threads if it detects Emscripten. engine.c provides the allocator.
compile() {
    cc --target=wasm32-wasi -O3 -std=gnu2x -mbulk-memory -fwrapv -w -DNDEBUG -D_GNU_SOURCE \
        -DEMSCRIPTEN -DCONFIG_STACK_CHECK -DCONFIG_VERSION="\"$(cat "$source/VERSION")\"" \
        -I"$work/headers" -I"$source" -I"$here/../../c" "$@"
}
objects=$work/engine.o
if [ ! "$objects" -nt "$source/quickjs.c" ] || [ -n "$(find "$here/build.sh" "$here"/engine.* "$here"/*.h -newer "$objects")" ]; then
    # See engine.c. A pattern that another version of QuickJS lacks only costs speed, except for those of date.h, json.h,
    # promise.h and sort.h. The last one corrects the order of a negative BigInt and a negative number in version 2025-04-26.
    sed -e 's/rt->mf\.js_malloc(/allocate(/' -e 's/rt->mf\.js_free(/piece_free(/' \
        -e 's/JS_GetProperty(ctx, sp\[-1\], atom)/get_field(ctx, sp[-1], atom)/' \
        -e 's/JS_SetPropertyInternal(ctx, sp\[-2\], atom, sp\[-1\], sp\[-2\],/put_field(ctx, sp[-2], atom, sp[-1], sp[-2],/' \
        -e 's/JS_DefinePropertyValue(ctx, sp\[-2\], atom, sp\[-1\],/define_field(ctx, sp[-2], atom, sp[-1],/' \
        -e 's/js_add_slow(ctx, sp)/add_mixed(ctx, sp)/' -e 's/define JS_PROP_INITIAL_SIZE 2/define JS_PROP_INITIAL_SIZE 4/' \
        -e 's/= js_Date_parse(/= date_parse(/' -e 's/1, js_Date_parse /1, date_parse /' \
        -e 's/js_array_cmp_generic, &asc/compare_elements, \&asc/' -e 's/obj = JS_ParseJSON(/obj = json_parse(/' \
        -e 's/"flags", js_regexp_get_flags/"flags", regexp_flags/' -e 's/1, js_regexp_test /1, regexp_test /' \
        -e 's/2, js_regexp_Symbol_replace /2, regexp_replace /' -e 's/2, js_regexp_Symbol_split /2, regexp_split /' \
        -e 's/JS_DefinePropertyValueValue(ctx, this_obj, JS_New/define_element(ctx, this_obj, JS_New/' \
        -e 's/JS_TryGetPropertyInt64(ctx, /try_element(ctx, /' \
        -e 's/BOOL is_handled;/int64_t settled_at; &/' \
        -e 's/s->promise_state = JS_PROMISE_FULFILLED + is_reject;/& s->settled_at = ++settled_promises;/' \
        -e '/^static int js_bigint_float64_cmp/,/^}/s/if (f < e)/return (f < e) != a_sign ? -1 : 1; &/' \
        "$source/quickjs.c" >"$work/headers/patched.c"
    compile -c -o "$objects" "$here/engine.c"
fi
sed -f "$here/regexp.sed" "$source/libregexp.c" >"$work/headers/corrected.c"
if [ "$(grep -c CORRECTED "$work/headers/corrected.c")" != 10 ]; then
    echo "regexp.sed does not match libregexp.c of QuickJS $(cat "$source/VERSION"); use version 2025-04-26" >&2
    exit 1
fi
for name in libunicode cutils dtoa; do
    object=$work/$name.o
    if [ ! "$object" -nt "$here/build.sh" ] || [ ! "$object" -nt "$source/$name.c" ]; then compile -c -o "$object" "$source/$name.c"; fi
    objects="$objects $object"
done
# shellcheck disable=SC2086 # one word for each object
compile -mexec-model=reactor -Wl,-z,stack-size=2097152 -Wl,--strip-debug -Wl,--gc-sections -o "$out" "$here/bridge.c" "$here/regexp.c" $objects -lm
cp "$source/LICENSE" "$(dirname "$out")/LICENSE.quickjs"
echo "$out: $(($(wc -c <"$out") / 1000)) kB, QuickJS $(cat "$source/VERSION")"
