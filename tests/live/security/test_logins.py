#!/usr/bin/env bash
# logins.sh: accounts with both plugins log in over TCP and the unix socket, with TLS and without.
# The last line is "N passed, N failed".
. "$(dirname "$(readlink -f "$0")")/lib/facts.sh"

starts one --embedded
port=${ports[0]}
tcp=(mariadb --no-defaults -h 127.0.0.1 -P "$port" -N -B)
unix=(mariadb --no-defaults -S "$work/one/sql1/mysql.sock" -N -B)
who=(-e 'SELECT CURRENT_USER()')

fact "root over TCP" prints root@localhost "${tcp[@]}" -u root --skip-ssl "${who[@]}"
fact "root over TLS" prints root@localhost "${tcp[@]}" -u root --ssl "${who[@]}"
fact "root over the unix socket" prints root@localhost "${unix[@]}" -u root "${who[@]}"
fact "accounts are made" prints done "${tcp[@]}" -u root -e "
    CREATE USER ada@'%' IDENTIFIED BY 'lovelace';
    CREATE USER nat@localhost IDENTIFIED WITH mysql_native_password BY 'turner';
    SELECT 'done'"
# The first time walks the whole exchange (RSA in clear TCP), the second is answered from the cache.
for option in --skip-ssl --ssl; do
    for time in first second; do
        fact "caching_sha2_password, $option, the $time time" prints 'ada@%' "${tcp[@]}" -u ada -plovelace $option "${who[@]}"
    done
done
fact "mysql_native_password" prints nat@localhost "${tcp[@]}" -u nat -pturner "${who[@]}"
fact "a password over the unix socket" prints 'ada@%' "${unix[@]}" -u ada -plovelace "${who[@]}"
fact "TLS 1.3 is spoken" prints TLSv1.3 "${tcp[@]}" -u root --ssl -e "SHOW STATUS LIKE 'Ssl_version'"
fact "TLS 1.2 is spoken" prints TLSv1.2 "${tcp[@]}" -u root --ssl --tls-version=TLSv1.2 -e "SHOW STATUS LIKE 'Ssl_version'"
fact "a wrong password is refused" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u ada -pbyron "${who[@]}"
fact "no password is refused" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u ada "${who[@]}"
fact "a wrong native password is refused" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u nat -pbyron "${who[@]}"
fact "an unknown user is refused alike" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u nobody -pbyron "${who[@]}"
fact "an unknown database is refused" prints 'ERROR 1049 (42000)' "${tcp[@]}" -u root nosuch "${who[@]}"
fact "a changed password" prints done "${tcp[@]}" -u root -e "ALTER USER ada@'%' IDENTIFIED BY 'king'; SELECT 'done'"
fact "makes the old one void at once" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u ada -plovelace "${who[@]}"
fact "and the new one good" prints 'ada@%' "${tcp[@]}" -u ada -pking "${who[@]}"
fact "an account without a name" prints done "${tcp[@]}" -u root -e "CREATE USER ''@'%'; SELECT 'done'"
fact "does not hide those of this host" prints root@localhost "${tcp[@]}" -u root "${who[@]}"
fact "compression" prints 1 "${tcp[@]}" -u root --compress -e 'SELECT 1'
# Limits of accounts. -e sends nothing but its statements.
fact "accounts with limits are made" prints done "${tcp[@]}" -u root -e "
    CREATE DATABASE test;
    CREATE TABLE test.t (a INT);
    CREATE USER asks WITH MAX_QUERIES_PER_HOUR 3;
    CREATE USER writes WITH MAX_UPDATES_PER_HOUR 2;
    CREATE USER comes WITH MAX_CONNECTIONS_PER_HOUR 2;
    CREATE USER stays WITH MAX_USER_CONNECTIONS 1;
    CREATE USER fails IDENTIFIED BY 'right' FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 3;
    CREATE USER old IDENTIFIED BY 'old' PASSWORD EXPIRE;
    GRANT ALL ON test.* TO writes;
    SELECT 'done'"
fact "three queries an hour" prints "User 'asks' has exceeded the 'max_questions' resource (current value: 3)" \
    "${tcp[@]}" -u asks -e 'SELECT 1; SELECT 2; SELECT 3; SELECT 4'
fact "two updates an hour" prints "User 'writes' has exceeded the 'max_updates' resource (current value: 2)" \
    "${tcp[@]}" -u writes -e 'INSERT INTO test.t VALUES (1); SELECT 1; DELETE FROM test.t; UPDATE test.t SET a = 1'
fact "which are no queries" prints 1 "${tcp[@]}" -u writes -e 'SELECT 1'
fact "FLUSH USER_RESOURCES begins a new hour" prints 1 "${tcp[@]}" -u root -e 'FLUSH USER_RESOURCES; SELECT 1'
fact "with three more queries" prints 3 "${tcp[@]}" -u asks -e 'SELECT 1; SELECT 2; SELECT 3'
for time in first second; do
    fact "the $time connection of two an hour" prints 1 "${tcp[@]}" -u comes -e 'SELECT 1'
done
fact "and the third" prints "User 'comes' has exceeded the 'max_connections_per_hour' resource (current value: 2)" \
    "${tcp[@]}" -u comes -e 'SELECT 1'
fact "a second connection at once" prints "User 'stays' has exceeded the 'max_user_connections' resource (current value: 1)" \
    "${tcp[@]}" -u stays -e "\\! mariadb --no-defaults -h 127.0.0.1 -P $port -u stays -e 'SELECT 1'"
fact "a wrong password, once" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u fails -pwrong "${who[@]}"
fact "a right one forgives" prints 'fails@%' "${tcp[@]}" -u fails -pright "${who[@]}"
fact "a wrong password, once again" prints 'ERROR 1045 (28000)' "${tcp[@]}" -u fails -pwrong "${who[@]}"
locked="Account is blocked for 3 day(s) (3 day(s) remaining) due to 2 consecutive failed logins."
fact "a wrong password, twice" prints "$locked" "${tcp[@]}" -u fails -pwrong "${who[@]}"
fact "then the right one is too late" prints "$locked" "${tcp[@]}" -u fails -pright "${who[@]}"
fact "until it is unlocked" prints 1 "${tcp[@]}" -u root -e "ALTER USER fails ACCOUNT UNLOCK; SELECT 1"
fact "when it is good again" prints 'fails@%' "${tcp[@]}" -u fails -pright "${who[@]}"
fact "an expired password is good for nothing" prints 'ERROR 1820 (HY000)' "${tcp[@]}" -u old -pold --connect-expired-password "${who[@]}"
fact "but a new one" prints 'old@%' "${tcp[@]}" -u old -pold --connect-expired-password -e "SET PASSWORD = 'new'; SELECT CURRENT_USER()"
fact "which lasts" prints 'old@%' "${tcp[@]}" -u old -pnew "${who[@]}"
"${tcp[@]}" -u root -e 'SELECT SLEEP(20) FROM information_schema.schemata' >"$work/killed" 2>&1 &
for ((i = 0; i < 50; i++)); do
    id=$("${tcp[@]}" -u root -e "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP(20)%'" | head -n 1)
    [ -n "$id" ] && break
    sleep 0.1
done
fact "a running statement is killed" "${tcp[@]}" -u root -e "KILL QUERY ${id:-0}"
wait $!
fact "and its client told" prints 1317 cat "$work/killed"
