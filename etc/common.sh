# shellcheck shell=bash
# Functions that ./quickstart and ./runtests share. Bash sources this file in the root of the tree.

say() { printf '== %s\n' "$*"; }
die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# packages_missing: reads a list of packages, and prints those that are not installed. An entry may
# have a condition:
#   npm (command npm)         Any installation of the command is enough, because Debian's package
#                             would conflict with one from another source.
#   mydumper (if available)   Only some of the supported systems have the package.
packages_missing() {
    local package condition argument
    while read -r package condition argument; do
        if dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed; then continue; fi
        if [ "$condition" = '(command' ] && command -v "${argument%)}" >/dev/null; then continue; fi
        if [ "$condition" = '(if' ] && [ -z "$(apt-cache madison "$package")" ]; then continue; fi
        printf '%s\n' "$package"
    done
}

# packages_install_missing: reads a list of packages, and installs those that are missing.
packages_install_missing() {
    local missing=() root=()
    mapfile -t missing < <(packages_missing)
    [ ${#missing[@]} -gt 0 ] || return 0
    if [ "$(id -u)" != 0 ]; then
        command -v sudo >/dev/null || die "install these as root, then run the command again: ${missing[*]}"
        root=(sudo)
    fi
    say "installing ${missing[*]}"
    "${root[@]}" apt-get update -q || say "apt-get update failed; trying the existing package lists"
    "${root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -y -q --no-install-recommends "${missing[@]}" || die "could not install: ${missing[*]}"
}

# packages_install LIST...: installs the missing packages. If none is missing, it needs neither the
# network nor root. Entries with a condition come last, because another package may fulfil it.
packages_install() {
    local entries
    if ! command -v dpkg-query >/dev/null; then
        say "this system has no dpkg, so install the packages of $* by hand"
        return
    fi
    entries=$(sed -e 's/#.*//' -e '/^[[:space:]]*$/d' "$@" | sort -u)
    packages_install_missing < <(grep -vF '(' <<<"$entries")
    packages_install_missing < <(grep -F '(' <<<"$entries")
}

# build_setup DIR COMPILER [MESON OPTION]...: creates the build directory, or applies the options to
# an existing one. gcc links with gold, which takes a third of ld's time for the test programs. clang
# keeps ld, because gold prints many warnings about clang's sanitizer libraries.
build_setup() {
    local dir=$1 compiler=$2 stamp=$1/.options linker=bfd
    shift 2
    if command -v ccache >/dev/null; then compiler="ccache $compiler"; fi
    if [ -f "$stamp" ] && [ "$(cat "$stamp")" = "$compiler $*" ]; then return 0; fi
    if ! { [ -f "$stamp" ] && [[ $(cat "$stamp") = "$compiler "* ]] &&
        meson configure "$dir" "$@" >/dev/null 2>&1; }; then
        rm -rf "$dir"
        if [[ $compiler = *gcc ]] && command -v ld.gold >/dev/null; then linker=gold; fi
        CC="$compiler" CC_LD=$linker meson setup "$dir" "$@" >/dev/null || {
            tail -n 40 "$dir/meson-logs/meson-log.txt" >&2
            die "meson setup $dir failed"
        }
    fi
    printf '%s\n' "$compiler $*" >"$stamp"
}
