// Tests TypeORM with relations, a tree entity, generated columns and version columns. After TypeORM
// has created its tables, its schema comparison must find nothing to change.
require('reflect-metadata');
const { deepStrictEqual: same } = require('assert');
const { DataSource, EntitySchema, TableColumn } = require('typeorm');

const id = { type: 'int', primary: true, generated: true };
const User = new EntitySchema({
  name: 'User',
  columns: {
    id,
    name: { type: 'varchar', unique: true },
    data: { type: 'json', nullable: true },
    made: { type: 'datetime', createDate: true, precision: 6 },
    version: { type: 'int', version: true },
    kind: { type: 'enum', enum: ['a', 'b'], default: 'a' },
  },
  relations: { posts: { type: 'one-to-many', target: 'Post', inverseSide: 'user', cascade: true } },
});
const Post = new EntitySchema({
  name: 'Post',
  columns: {
    id,
    title: { type: 'varchar', length: 100 },
    loud: { type: 'varchar', length: 100, asExpression: 'UPPER(title)', generatedType: 'STORED' },
    gone: { type: 'datetime', deleteDate: true, nullable: true },
  },
  indices: [{ columns: ['title'] }],
  relations: { user: { type: 'many-to-one', target: 'User', onDelete: 'CASCADE', joinColumn: true } },
});
const Part = new EntitySchema({
  name: 'Part',
  columns: { id, name: { type: 'varchar' } },
  trees: [{ type: 'closure-table' }],
  relations: {
    parent: { type: 'many-to-one', target: 'Part', treeParent: true },
    children: { type: 'one-to-many', target: 'Part', inverseSide: 'parent', treeChildren: true, cascade: true },
  },
});

async function use(db) {
  const users = db.getRepository('User');
  const ann = await users.save({ name: 'ann', data: { a: [1] }, posts: [{ title: 'one' }, { title: 'two' }] });
  const found = await users.find({ relations: { posts: true }, order: { posts: { id: 'DESC' } }, take: 5 });
  same(found.map((u) => [u.data, u.posts.map((p) => p.loud)]), [[{ a: [1] }, ['TWO', 'ONE']]]);
  ann.name = 'bea';
  same((await users.save(ann)).version, 2);
  await db.getRepository('Post').softDelete({ title: 'two' });
  same(await db.getRepository('Post').count(), 1);
  await db.transaction('SERIALIZABLE', async (manager) => {
    await manager.increment('User', { id: ann.id }, 'version', 5);
    same((await manager.findOne('User', { where: { id: ann.id }, lock: { mode: 'pessimistic_write' } })).version, 7);
  });
  const parts = db.getTreeRepository('Part');
  const root = await parts.save({ name: 'car', children: [{ name: 'seat', children: [{ name: 'handle' }] }] });
  same(await parts.countDescendants(root), 3);
}

async function change(db) {
  same((await db.driver.createSchemaBuilder().log()).upQueries.map((query) => query.query), []);
  const runner = db.createQueryRunner();
  await runner.addColumn('post', new TableColumn({ name: 'x', type: 'varchar', length: '10', default: "'a'" }));
  await runner.changeColumn('post', 'x', new TableColumn({ name: 'y', type: 'varchar', length: '30', isNullable: true }));
  const table = await runner.getTable('post');
  same([table.findColumnByName('y').length, table.foreignKeys.length], ['30', 1]);
  await runner.release();
}

async function main() {
  const settings = { type: 'mysql', host: '127.0.0.1', port: Number(process.argv[2]), username: 'root', database: 'typeorm' };
  const db = await new DataSource({ ...settings, entities: [User, Post, Part], synchronize: true }).initialize();
  await use(db);
  await change(db);
  await db.destroy();
  console.log('typeorm done');
}

main().catch((error) => {
  console.log(error.message, error.query);
  process.exit(1);
});
