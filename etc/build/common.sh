# shellcheck shell=bash
# Functions that ./quickstart and ./runtests share. Bash sources this file in the root of the tree.

# On a miss, ccache then reads the compiler's list of headers instead of running the preprocessor too.
export CCACHE_DEPEND=1

say() { printf '== %s\n' "$*"; }
die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# progress TITLE COMMAND...: runs the command under one line of progress. On a terminal, the line ends
# with the command's latest output. All other output is shown only if the command fails.
progress() (
    local title=$1 line status=0 width=$((75 - ${#1}))
    shift
    output=$(mktemp)
    trap 'rm -f "$output"' EXIT
    if [ -t 1 ]; then
        printf '== %s' "$title"
        (set -o pipefail; "$@" 2>&1 | tee "$output" | while read -r line; do
            printf '\r== %s %.*s\033[K' "$title" $width "${line%%$'\r'*}"
        done) || status=$?
        printf '\r== %s\033[K\n' "$title"
    else
        say "$title"
        "$@" >"$output" 2>&1 || status=$?
    fi
    if [ $status != 0 ]; then sed -E '/^\[[0-9]+\/[0-9]+\]/d' "$output" | tail -n 60 >&2; fi
    return $status
)

# packages_missing: reads a list of packages, and prints those that are not installed. An entry may
# have a condition:
#   npm (command npm)         Any installation of the command is enough, because Debian's package
#                             would conflict with one from another source.
#   mydumper (if available)   Only some of the supported systems have the package.
packages_missing() {
    local package condition argument states
    states=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n')
    while read -r package condition argument; do
        if grep -qxF "$package installed" <<<"$states"; then continue; fi
        if [ "$condition" = '(command' ] && command -v "${argument%)}" >/dev/null; then continue; fi
        if [ "$condition" = '(if' ] && [ -z "$(apt-cache madison "$package")" ]; then continue; fi
        printf '%s\n' "$package"
    done
}

# packages_fetch ENTRIES [sudo]: installs the missing packages. Entries with a condition come last,
# because another package may fulfil it.
packages_fetch() {
    local entries=$1 selection missing
    shift
    "$@" apt-get update -q || echo "apt-get update has failed, so the existing package lists are used"
    for selection in -vF -F; do
        mapfile -t missing < <(grep $selection '(' <<<"$entries" | packages_missing)
        [ ${#missing[@]} -gt 0 ] || continue
        "$@" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}" </dev/null || return
    done
}

# packages_install LIST...: installs the missing packages. If none is missing, it needs neither the
# network nor root.
packages_install() {
    local entries missing root=()
    if ! command -v dpkg-query >/dev/null; then
        say "this system has no dpkg, so install the packages of $* by hand"
        return
    fi
    entries=$(sed -e 's/#.*//' -e '/^[[:space:]]*$/d' "$@" | sort -u)
    mapfile -t missing < <(packages_missing <<<"$entries")
    [ ${#missing[@]} -gt 0 ] || return 0
    if [ "$(id -u)" != 0 ]; then
        # sudo asks for its password here, where the line of progress cannot overwrite the question.
        { command -v sudo && sudo apt-get --version; } >/dev/null ||
            die "install these as root, then run the command again: ${missing[*]}"
        root=(sudo)
    fi
    progress "installing packages" packages_fetch "$entries" "${root[@]}" || die "could not install: ${missing[*]}"
}

# build_setup DIR COMPILER [MESON OPTION]...: creates the build directory, or applies the options to
# an existing one. gcc links with gold, which takes a third of ld's time for the test programs. clang
# keeps ld, because gold prints many warnings about clang's sanitizer libraries.
# An existing directory does not adopt a ccache that was installed later, because it would lose its objects.
# The directory that UNCACHED_BUILD names gets no ccache either.
build_setup() {
    local dir=$1 compiler=$2 stamp=$1/.options linker=bfd previous=''
    shift 2
    if [ -f "$stamp" ]; then previous=$(cat "$stamp"); fi
    if [[ $previous != "$compiler "* && $dir != "${UNCACHED_BUILD-}" ]] && command -v ccache >/dev/null; then compiler="ccache $compiler"; fi
    if [ "$previous" = "$compiler $*" ]; then return 0; fi
    if ! { [[ $previous = "$compiler "* ]] && meson configure "$dir" "$@" >/dev/null 2>&1; }; then
        rm -rf "$dir"
        if [[ $compiler = *gcc ]] && command -v ld.gold >/dev/null; then linker=gold; fi
        CC="$compiler" CC_LD=$linker meson setup "$dir" "$@" >/dev/null || {
            tail -n 40 "$dir/meson-logs/meson-log.txt" >&2
            die "meson setup $dir failed"
        }
    fi
    printf '%s\n' "$compiler $*" >"$stamp"
}
