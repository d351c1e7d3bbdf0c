# shellcheck shell=bash
# data_directory.sh: chooses the directory of the cluster when ./quickstart has no --data. Bash
# sources it in the root of the tree.
#
# The default is tessera-data in the tree. Tessera refuses that place if another user could replace
# it (SECURITY.md), which is common in containers and shared work spaces. The cluster then goes into
# the home directory.

data_directory_in_home() {
    local hash
    hash=$(pwd -P | sha256sum)
    printf '%s\n' "${XDG_STATE_HOME:-${HOME:-~}/.local/state}/tessera/${hash:0:8}"
}

# Prints the directory of an earlier run, or nothing. An existing directory is used even if Tessera
# now refuses it, because a new one would hide its data.
data_directory_find() {
    local directory
    for directory in tessera-data "$(data_directory_in_home)"; do
        if [ -e "$directory" ] || [ -L "$directory" ]; then
            printf '%s\n' "$directory"
            return
        fi
    done
}

# Names the clusters in the home directory. The name of each depends on the path of its tree, so a
# tree that has been moved no longer finds its own.
data_directory_name_others() {
    local file
    for file in "$(dirname "$(data_directory_in_home)")"/*/cluster.conf; do
        [ ! -e "$file" ] || say "this starts a new cluster. An earlier one needs --data ${file%/*}"
    done
}

# data_directory_is_accepted TOOL: the tool's own checks decide. They run before it finds that there
# is no cluster in tessera-data.
data_directory_is_accepted() { [[ $("$1" status 2>&1) = *"there is no cluster"* ]]; }

# data_directory_give_to_owner TOOL: root cannot have a directory inside another user's tree. So
# tessera-data is given to that user, as whom the cluster then runs and who must be able to start
# the programs.
data_directory_give_to_owner() {
    [ "$(id -u)" = 0 ] && [ ! -O . ] || return 1
    [ -z "$(find "$1" "${1%/*}" "${1%/*/*}" -maxdepth 0 ! -perm -o=rx)" ] || return 1
    mkdir -m 700 tessera-data || return 1
    chown --no-dereference --reference=. tessera-data && data_directory_is_accepted "$1" && return
    rmdir tessera-data
    return 1
}

# data_directory_choose TOOL: prints the directory for a cluster that is about to start.
data_directory_choose() {
    local found
    found=$(data_directory_find)
    if [ -n "$found" ]; then
        printf '%s\n' "$found"
    elif data_directory_is_accepted "$1" || data_directory_give_to_owner "$1"; then
        echo tessera-data
    else
        data_directory_in_home
    fi
}
