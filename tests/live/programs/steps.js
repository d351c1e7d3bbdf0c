// Plays the statements of lib/driver_steps.py with mysql2. The argument is the port.
const mysql = require('mysql2/promise');

function parameter(field) {
  const [, kind, text] = field.match(/^(\w+):(.*)$/);
  if (kind === 'null') return null;
  if (kind === 'bytes') return Buffer.from(text, 'hex');
  const isNumber = kind === 'float' || kind === 'double' || (kind === 'int' && Number.isSafeInteger(Number(text)));
  return isNumber ? Number(text) : text;
}

async function rowsOf(connection, sql, values) {
  if (sql.startsWith('?')) {
    const { statement } = await connection.prepare(sql.slice(1));
    return [statement.parameters.map((definition) => mysql.Types[definition.columnType])];
  }
  // mysql2 sends a number as a DOUBLE, which MySQL refuses for LIMIT. Applications pass text there.
  const [rows] = await connection.execute(sql, sql.includes('LIMIT') ? values.map(String) : values);
  return Array.isArray(rows) ? rows : [];
}

const spell = (value) => (value === null ? 'NULL' : Buffer.from(Buffer.isBuffer(value) ? value : String(value)).toString('hex'));

async function main() {
  const connection = await mysql.createConnection({
    host: '127.0.0.1', port: Number(process.argv[2]), user: 'root', database: 'live', charset: 'utf8mb4',
    rowsAsArray: true, dateStrings: true, supportBigNumbers: true,
  });
  for (const line of require('fs').readFileSync(0, 'utf8').trimEnd().split('\n')) {
    const [sql, ...fields] = line.split('\t');
    try {
      const rows = await rowsOf(connection, sql, fields.map(parameter));
      console.log(rows.map((row) => row.map(spell).join(',')).join(' '));
    } catch (error) {
      console.log('ERROR', error.message);
    }
  }
  await connection.end();
}

main();
