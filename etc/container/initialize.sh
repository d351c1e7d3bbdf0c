# shellcheck shell=bash disable=SC2119,SC2120,SC2153,SC2154
# The initialization of a new cluster from the MYSQL_ variables and /docker-entrypoint-initdb.d.
#
# An empty volume does not mean a new cluster, because its host may be joining one or being rebuilt.
# So the cluster itself records the progress, in an account without privileges. A host learns the state
# by logging in to that account, and thus needs no password of root, which may have changed since.
#
#     no account --CREATE USER, which one host wins--> unlocked --all scripts have run--> locked
#
#   (INIT-1) A new volume gets a random claim, and admits no client until it has given the claim up.
#       It does so when the account is locked. The account's comment is the claim of the winner.
#   (INIT-2) A winner that was interrupted drops what it has created, and begins again. By INIT-1,
#       no client has written anything.
#   (INIT-3) A cluster in which root has a password, or which has a database, is never claimed. So the
#       scripts do not run again after the account has been dropped.

INIT_USER=tessera.init # It is also the password.
INIT_ACCOUNT="'$INIT_USER'@localhost"
USER_DATABASES="information_schema.schemata
    WHERE schema_name NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')"
ER_ACCESS_DENIED_ERROR=1045
ER_ACCOUNT_HAS_BEEN_LOCKED=3118

root_password= # The password that root has at this moment.

# client USER PASSWORD [OPTIONS]. It does not print a failed statement, which may hold a password.
client() {
    MYSQL_PWD=$2 command mysql --no-defaults --protocol=socket --user="$1" --default-character-set=utf8mb4 \
        --comments --loose-skip-print-query-on-error "${@:3}"
}
sql() { client root "$root_password" --binary-mode --raw --skip-column-names <<< "SET sql_mode = ''; $1"; }
root_logs_in() { root_password=$1 && sql 'DO 0' 2> /dev/null; }
sql_name() { printf '%s' "\`${1//\`/\`\`}\`"; }
sql_string() {
    local text=${1//\\/\\\\}
    printf "'%s'" "${text//\'/\'\'}"
}
identified_by() { printf 'IDENTIFIED WITH %s BY %s' "$authentication_plugin" "$(sql_string "$1")"; }
random_text() { head -c 24 /dev/urandom | base64 | tr +/ xy; }

# Scripts that were written for the mysql image use these names.
docker_process_sql() { client root "$root_password" ${MYSQL_DATABASE:+"--database=$MYSQL_DATABASE"} "$@"; }
mysql_note() { note "$@"; }
# shellcheck disable=SC2034
mysql=(docker_process_sql)

initialization_is_pending() { [[ -e $STATE/claim ]]; }

initialization_prepare() {
    [[ -e $TESSERA_DATA/cluster.conf ]] || state_write claim "$(random_text)"
    initialization_is_pending || return 0
    [[ -n $MYSQL_ROOT_PASSWORD${MYSQL_RANDOM_ROOT_PASSWORD-}${MYSQL_ALLOW_EMPTY_PASSWORD-} ]] ||
        fail "a new volume needs one of MYSQL_ROOT_PASSWORD, MYSQL_RANDOM_ROOT_PASSWORD and MYSQL_ALLOW_EMPTY_PASSWORD"
    [[ $MYSQL_USER != root ]] || fail "MYSQL_USER cannot be root. Remove it, and set MYSQL_ROOT_PASSWORD."
    [[ -r /docker-entrypoint-initdb.d ]] || fail "the user $EUID cannot read /docker-entrypoint-initdb.d"
}

# INIT-2
initialization_undo() {
    local statements
    note "the previous initialization did not finish, so it begins again"
    root_logs_in "$(state_read root-password)" || root_logs_in '' ||
        fail "a script has changed root's password. Delete the volumes of all hosts, and start again."
    statements=$(sql "
        SELECT CONCAT('DROP DATABASE \`', REPLACE(schema_name, '\`', '\`\`'), '\`;') FROM $USER_DATABASES;
        SELECT CONCAT('DROP USER ', QUOTE(user), '@', QUOTE(host), ';') FROM mysql.user
            WHERE host <> 'localhost' OR user NOT IN ('root', '$INIT_USER')")
    sql "SET foreign_key_checks = 0; $statements ALTER USER root@localhost IDENTIFIED BY ''"
    root_password=
}

create_root() {
    if [[ -n ${MYSQL_RANDOM_ROOT_PASSWORD-} ]]; then
        MYSQL_ROOT_PASSWORD=$(random_text)
        note "GENERATED ROOT PASSWORD: $MYSQL_ROOT_PASSWORD"
    fi
    state_write root-password "$MYSQL_ROOT_PASSWORD"
    sql "ALTER USER root@localhost $(identified_by "$MYSQL_ROOT_PASSWORD")"
    root_password=$MYSQL_ROOT_PASSWORD
    sql "CREATE USER IF NOT EXISTS $1 $(identified_by "$root_password"); GRANT ALL ON *.* TO $1 WITH GRANT OPTION"
}

create_database_and_user() {
    local account pattern=${MYSQL_DATABASE//[\\_%]/\\&} # GRANT takes the name as a pattern.
    account="$(sql_string "$MYSQL_USER")@'%'"
    [[ -z $MYSQL_DATABASE ]] || sql "CREATE DATABASE IF NOT EXISTS $(sql_name "$MYSQL_DATABASE")"
    if [[ -n $MYSQL_USER && -n $MYSQL_PASSWORD ]]; then
        sql "CREATE USER $account $(identified_by "$MYSQL_PASSWORD")"
        [[ -z $MYSQL_DATABASE ]] || sql "GRANT ALL ON $(sql_name "$pattern").* TO $account"
    elif [[ -n $MYSQL_USER$MYSQL_PASSWORD ]]; then
        note "WARNING no account is created, because that needs both MYSQL_USER and MYSQL_PASSWORD"
    fi
}

run_script() {
    note "running $1"
    # shellcheck disable=SC1090
    case $1 in
    *.sh) if [[ -x $1 ]]; then "$1"; else (set +u; source "$1"); fi ;;
    *.sql) docker_process_sql < "$1" ;;
    *.sql.bz2) bzcat < "$1" | docker_process_sql ;;
    *.sql.gz) zcat < "$1" | docker_process_sql ;;
    *.sql.xz) xzcat < "$1" | docker_process_sql ;;
    *.sql.zst) zstdcat < "$1" | docker_process_sql ;;
    *) note "WARNING ignoring $1, which is neither SQL nor a shell script" ;;
    esac
}

initialization_run() {
    local script remote_root
    remote_root=root@$(sql_string "${MYSQL_ROOT_HOST:-%}")
    note "initializing the cluster"
    if [[ -e $STATE/root-password ]]; then initialization_undo; fi
    variables_apply # The database takes its character set from them.
    create_root "$remote_root"
    create_database_and_user
    for script in /docker-entrypoint-initdb.d/*; do run_script "$script"; done
    [[ -z ${MYSQL_ONETIME_PASSWORD-} ]] || sql "ALTER USER IF EXISTS root@'%' PASSWORD EXPIRE"
    sql "ALTER USER $INIT_ACCOUNT ACCOUNT LOCK"
}

# Prints "new", "mine" or "done", or else a reason to wait. It looks at root before the account, because
# a winner changes them in the opposite order.
initialization_state() {
    local databases claim
    databases=$(client root '' -Ne "SELECT COUNT(*) FROM $USER_DATABASES" 2>&1) || true
    claim=$(client "$INIT_USER" "$INIT_USER" -Ne "SELECT attribute FROM information_schema.user_attributes
        WHERE user = '$INIT_USER'" 2>&1) || true
    case $claim in
    "ERROR $ER_ACCOUNT_HAS_BEEN_LOCKED "*) echo "done" ;;
    "ERROR $ER_ACCESS_DENIED_ERROR "*)
        case $databases in
        0) echo new ;;
        [1-9]* | "ERROR $ER_ACCESS_DENIED_ERROR "* | "ERROR $ER_ACCOUNT_HAS_BEEN_LOCKED "*) echo "done" ;; # INIT-3
        *) echo "for the cluster: $databases" ;;
        esac
        ;;
    ERROR*) echo "for the cluster: $claim" ;;
    *\""$(state_read claim)"\"*) echo mine ;;
    *) echo "for another host to initialize the cluster. If that host has lost its volume, delete all volumes." ;;
    esac
}

# Returns when this host or another one has initialized the cluster (INIT-1).
initialization_complete() {
    local state previous=
    while state=$(initialization_state); [[ $state != "done" ]]; do
        case $state in
        new) sql "CREATE USER IF NOT EXISTS $INIT_ACCOUNT IDENTIFIED BY '$INIT_USER'
                COMMENT '$(state_read claim)'" || sleep 1 ;;
        mine) initialization_run ;;
        "$previous") sleep 0.5 ;;
        *) note "waiting $state" ;;
        esac
        previous=$state
    done
    rm -f "$STATE/root-password" "$STATE/claim"
    sync "$STATE"
}
