#!/usr/bin/env bash
# stored.sh: a cluster starts again whatever was stored in it: rows that are large, transactions longer than a record of the log.
. "$(dirname "$(readlink -f "$0")")/lib/facts.sh"

sql() { timeout 120 mysql --no-defaults -h 127.0.0.1 -P "${ports[0]}" -u root -N -B -e "$*" d; }
blobs() { # 80 MB: the log is long enough for a checkpoint
    local i
    for ((i = 1; i <= 116; i++)); do
        echo "INSERT INTO blobs VALUES ($i, REPEAT(CHAR(32 + $i % 90), 700000));"
    done | timeout 120 mysql --no-defaults -h 127.0.0.1 -P "${ports[0]}" -u root d
}
summary='SELECT COUNT(*), SUM(LENGTH(b)), SUM(ORD(b)) FROM'

starts pool --storage 2 --replicas 2 --shards 2 --sql 1 --memory 800M
timeout 20 mysql --no-defaults -h 127.0.0.1 -P "${ports[0]}" -u root -e 'CREATE DATABASE d'
sql 'CREATE TABLE blobs (id INT PRIMARY KEY, b MEDIUMBLOB); CREATE TABLE copy LIKE blobs; CREATE TABLE gone LIKE blobs'
fact "large rows are stored" blobs
fact "and copied in one transaction" sql 'INSERT INTO copy SELECT * FROM blobs'
fact "one that is rolled back leaves nothing" is 116 sql 'BEGIN; DELETE FROM copy; ROLLBACK; SELECT COUNT(*) FROM copy'
fact "tables are emptied again and again" sql "$(for i in {1..30}; do echo 'INSERT INTO gone VALUES (1, "x"); TRUNCATE gone;'; done)"
before=$(sql "$summary blobs; $summary copy")
for node in store1 store2; do fact "$node is killed" "$tool" kill $node --data "$work/pool"; done
fact "the cluster starts in the same memory" "$tool" up --data "$work/pool" --background
fact "with all that was stored" is "$before" sql "$summary blobs; $summary copy"
