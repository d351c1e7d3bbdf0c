// Tests Knex's schema builder, including foreign keys and constraints, and its query builder.
const { deepStrictEqual: same } = require('assert');

const connection = { host: '127.0.0.1', port: Number(process.argv[2]), user: 'root', database: 'knex' };
const db = require('knex')({ client: 'mysql2', connection });

async function make() {
  await db.schema.createTable('users', (table) => {
    table.increments();
    table.string('name', 100).notNullable().index();
    table.json('meta');
    table.timestamps(true, true);
    table.uuid('uid').defaultTo(db.raw('(UUID())'));
  });
  await db.schema.createTable('posts', (table) => {
    table.bigIncrements();
    table.integer('user_id').unsigned().references('users.id').onDelete('SET NULL');
    table.decimal('price', 8, 2).defaultTo(1.5);
    table.check('?? > 0', ['price']);
  });
}

async function use() {
  await db('users').insert([{ name: 'ann', meta: JSON.stringify({ a: 1 }) }, { name: 'bob' }]);
  await db('posts').insert({ user_id: 1, price: 3 });
  await db('posts').insert({ price: -1 }).then(() => same('refused', 'taken'), (error) => same(error.errno, 3819));
  const joined = await db('users as u').leftJoin('posts as p', 'p.user_id', 'u.id').select('u.name', 'p.price').orderBy('u.id');
  same(joined.map((row) => ({ ...row })), [{ name: 'ann', price: '3.00' }, { name: 'bob', price: null }]);
  const numbered = await db('users').select('name').rowNumber('place', (over) => over.orderBy('name', 'desc'));
  same(numbered.map((row) => [row.name, row.place]), [['bob', 1], ['ann', 2]]);
  await db('users').where('id', 1).del();
  same((await db('posts').first()).user_id, null);
}

async function alter() {
  await db.schema.alterTable('users', (table) => {
    table.string('name', 200).alter();
    table.dropIndex('name');
    table.renameColumn('uid', 'key');
  });
  same([await db.schema.hasColumn('users', 'key'), (await db('users').columnInfo('name')).maxLength], [true, 200]);
}

async function main() {
  await make();
  await use();
  await alter();
  await db.destroy();
  console.log('knex done');
}

main().catch((error) => {
  console.log(error.message);
  process.exit(1);
});
