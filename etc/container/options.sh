# shellcheck shell=bash disable=SC2034
# The container's arguments, and the group [mysqld] of MySQL's option files. An option goes to
# `tessera run` if that command knows it, and --backup-NAME goes to `tessera backup schedule`. Any
# other one is a system variable, as it is for mysqld, and is stored with SET PERSIST.

run_options=()
backup_store=
backup_options=()
variables=() # Each is NAME=VALUE.
authentication_plugin=caching_sha2_password

# Returns whether an option of mysqld concerns only MySQL's own files and tuning. The container starts
# although it cannot set such an option. Any other one may affect results or security.
option_is_dispensable() {
    case $1 in
    innodb_rollback_on_timeout | innodb_read_only) return 1 ;;
    innodb_* | myisam_* | performance_schema* | query_cache_* | mysqlx* | table_open_cache* | thread_*) ;;
    back_log | basedir | console | datadir | host_cache* | log_error | open_files_limit | pid_file | socket) ;;
    external_locking | mysql_native_password | name_resolve | secure_file_priv | server_id | symbolic_links) ;;
    enforce_gtid_consistency | gtid_mode | tmpdir | user | loose_*) ;;
    *) return 1 ;;
    esac
}

# option_add NAME[=VALUE] HELP sorts one option. HELP is that of `tessera run`.
option_add() {
    local name=${1%%=*} value=ON
    local suffix=${1:${#name}}
    [[ -z $suffix ]] || value=${suffix#=}
    name=${name//_/-}
    case $name in
    help | version) exec tessera run "--$name" ;;
    data | generate-root-password) fail "the image does not take --$name. See docs/operating/containers.md." ;;
    backup-store) backup_store=$value ;;
    backup-*) backup_options+=("--${name#backup-}$suffix") ;;
    default-authentication-plugin | authentication-policy)
        [[ $value != *mysql_native_password* ]] || authentication_plugin=mysql_native_password
        ;;
    default-time-zone) variables+=("time_zone=$value") ;;
    log-bin) [[ $value == OFF ]] || run_options+=(--binlog) ;;
    skip-networking) run_options+=("--$name$suffix") ;;
    skip-* | disable-*) option_add "${name#*-}=OFF" '' ;;
    *)
        if [[ $name == socket || $2 != *$'\n'"  --$name "* ]]; then
            variables+=("${name//-/_}=$value")
        elif [[ -n $value ]]; then # Kubernetes passes an empty --zone if the pod has none.
            run_options+=("--$name$suffix")
        fi
        ;;
    esac
}

options_read() {
    local help option from_files
    help=$(tessera run --help)
    mapfile -t from_files < <(my_print_defaults mysqld)
    set -- "${from_files[@]}" "$@"
    while (($# > 0)); do
        [[ $1 =~ ^--[a-zA-Z0-9_.-]+(=|$) ]] || fail "write the argument '$1' as --NAME=VALUE"
        option=${1#--}
        shift
        if [[ $option != *=* && ${1--} != -* ]]; then
            option+="=$1"
            shift
        fi
        option_add "$option" "$help"
    done
}

variables_list() { printf '%s\n' "${variables[@]}"; }
variables_have_changed() { [[ $(variables_list) != "$(state_read variables)" ]]; }

variable_set() {
    local name=$1 value error same
    if [[ ${2^^} =~ ^[0-9]+[KMGT]$ ]]; then
        value=$(numfmt --from=iec "${2^^}")
    elif [[ ${2^^} =~ ^([0-9]+(\.[0-9]+)?|TRUE|FALSE)$ ]]; then
        value=$2
    else
        value=$(sql_string "$2")
    fi
    if error=$(sql "SET PERSIST ${name#loose_} = $value" 2>&1); then return; fi
    # A read-only variable may already have the value.
    same=$(sql "SHOW GLOBAL VARIABLES WHERE Variable_name = '$name' AND Value = $(sql_string "$2")")
    if [[ -n $same ]]; then return; fi
    option_is_dispensable "$name" || fail "cannot apply the option $name=$2, so correct or remove it: $error"
    note "ignoring the option $name, which Tessera does not need"
}

variable_reset() {
    local persisted
    persisted=$(sql "SELECT 1 FROM performance_schema.persisted_variables WHERE variable_name = '$1'")
    [[ -z $persisted ]] || sql "SET GLOBAL $1 = DEFAULT; RESET PERSIST IF EXISTS $1"
}

variables_apply() {
    local variable name
    for name in $(state_read variables | cut -d= -f1); do
        [[ $'\n'$(variables_list) == *$'\n'"$name="* ]] || variable_reset "${name#loose_}"
    done
    for variable in "${variables[@]}"; do variable_set "${variable%%=*}" "${variable#*=}"; done
    state_write variables "$(variables_list)"
}
