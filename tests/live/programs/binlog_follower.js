// binlog_follower.js PORTS DATABASE TABLES: keeps a copy of some tables with the zongji library, for
// tests/long/binlog/consumers.py. It resumes by GTID at the next port whenever its connection breaks.
// When a row appears in the table `finished`, it compares its copy with the server's tables.
const { deepStrictEqual, ok, strictEqual } = require('assert');
const mysql = require('mysql2/promise');

const [ports, [database], names] = process.argv.slice(2).map((argument) => argument.split(','));
const settings = { host: '127.0.0.1', user: 'root', dateStrings: true, timezone: 'Z', supportBigNumbers: true };
// Each table is a multiset of rows, because one of them has no key.
const copies = new Map([...names, 'finished'].map((name) => [name, new Map()]));
const textOf = (row) => JSON.stringify(row);
let gtidSet = '', connectionCount = 0, transactionCount = 0, lastNumber = 0;

function change(name, row, difference) {
  const copy = copies.get(name), count = (copy.get(textOf(row)) ?? 0) + difference;
  ok(count >= 0, `${name} has no row ${textOf(row)}`);
  if (count === 0) copy.delete(textOf(row)); else copy.set(textOf(row), count);
}

function commit(events, gtid) {
  const number = Number(gtid.split(':')[1]);
  ok(number > lastNumber, `transaction ${number} follows ${lastNumber}`);
  lastNumber = number;
  for (const { name, kind, rows } of events) {
    for (const row of rows) {
      if (kind !== 'writerows') change(name, kind === 'updaterows' ? row.before : row, -1);
      if (kind !== 'deleterows') change(name, kind === 'updaterows' ? row.after : row, 1);
    }
  }
  const balances = [...copies.get('accounts').keys()].map((text) => JSON.parse(text).balance);
  strictEqual(balances.reduce((sum, balance) => sum + balance, 0), 0, `transaction ${number} is not whole`);
  transactionCount++;
}

async function compare() {
  const connection = await mysql.createConnection({ ...settings, port: ports[0], database });
  await connection.query("SET time_zone = '+00:00'");
  for (const name of names) {
    const [rows] = await connection.query(`SELECT * FROM ${name}`);
    const copied = [...copies.get(name)].flatMap(([text, count]) => Array(count).fill(text));
    deepStrictEqual(copied.sort(), rows.map(textOf).sort());
  }
  console.log(`${transactionCount} transactions over ${connectionCount} connections`);
  process.exit(0);
}

function follow(ZongJi) {
  const zongji = new ZongJi({ ...settings, port: ports[connectionCount++ % ports.length] });
  let events = [], isOver = false;
  zongji.on('binlog', (event) => {
    const kind = event.getEventName();
    if (isOver) return;
    if (kind.endsWith('rows')) events.push({ name: event.tableMap[event.tableId].tableName, kind, rows: event.rows });
    if (kind !== 'xid') return;
    try {
      commit(events, event.gtid);
    } catch (error) {
      console.error(error); // zongji would take an exception for a broken connection.
      process.exit(1);
    }
    events = [];
    gtidSet = `${event.gtid.split(':')[0]}:1-${lastNumber}`;
    if (copies.get('finished').size > 0) compare();
  });
  zongji.on('error', (error) => {
    if (isOver) return;
    isOver = true;
    console.log(`${error.message}; resuming after ${lastNumber}`);
    if (error.errno === 1236) process.exit(1);
    zongji.stop();
    setTimeout(follow, 200, ZongJi);
  });
  zongji.start({ serverId: 3, gtidSet, includeSchema: { [database]: [...copies.keys()] },
                 includeEvents: ['tablemap', 'writerows', 'updaterows', 'deleterows', 'xid'] });
}

import('@vlasky/zongji').then((module) => follow(module.default));
