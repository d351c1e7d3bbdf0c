// Tests Sequelize with associations, schema changes, JSON, locks, upserts and soft deletion.
const { deepStrictEqual: same } = require('assert');
const { Sequelize, DataTypes, Op } = require('sequelize');

const db = new Sequelize('sequelize', 'root', '', { host: '127.0.0.1', port: Number(process.argv[2]), dialect: 'mysql', logging: false });
const User = db.define('User', {
  name: { type: DataTypes.STRING, allowNull: false, unique: true },
  age: DataTypes.INTEGER,
  meta: DataTypes.JSON,
  price: DataTypes.DECIMAL(10, 2),
});
const Post = db.define('Post', { title: DataTypes.STRING }, { paranoid: true, indexes: [{ fields: ['title'] }] });
const Tag = db.define('Tag', { name: DataTypes.STRING });
User.hasMany(Post, { onDelete: 'CASCADE' });
Post.belongsTo(User);
Post.belongsToMany(Tag, { through: 'PostTags' });
Tag.belongsToMany(Post, { through: 'PostTags' });

async function rows() {
  const posts = [{ title: 'one', Tags: [{ name: 'a' }, { name: 'b' }] }, { title: 'two' }];
  const ann = await User.create({ name: 'ann', age: 5, meta: { y: { z: 3 } }, price: '12.50', Posts: posts }, { include: [{ model: Post, include: [Tag] }] });
  const where = { title: { [Op.like]: '%o%' } };
  // The order of the ids is not fixed, because two connections insert the posts concurrently.
  const found = await User.findAll({ include: [{ model: Post, include: [Tag], where }], order: [[Post, 'title', 'DESC']] });
  same(found.map((u) => [u.price, u.Posts.map((p) => [p.title, p.Tags.length])]), [['12.50', [['two', 0], ['one', 2]]]]);
  same((await User.findAll({ where: { 'meta.y.z': 3 } })).length, 1);
  await db.transaction(async (transaction) => {
    await User.increment('age', { by: 2, where: { id: ann.id }, transaction });
    same((await User.findOne({ where: { id: ann.id }, lock: transaction.LOCK.UPDATE, transaction })).age, 7);
  });
  await User.bulkCreate([{ name: 'bob' }, { name: 'ann', age: 1 }], { updateOnDuplicate: ['age'] });
  same([await User.count(), (await ann.reload()).age], [2, 1]);
  await ann.destroy();
  same(await Post.count({ paranoid: false }), 0);
}

async function columns() {
  const tables = db.getQueryInterface();
  await tables.addColumn('Users', 'extra', { type: DataTypes.STRING, defaultValue: '4' });
  await tables.changeColumn('Users', 'extra', { type: DataTypes.INTEGER });
  await tables.renameColumn('Users', 'extra', 'more');
  same((await db.query('SELECT more FROM Users'))[0], [{ more: 4 }]);
  same((await tables.getForeignKeyReferencesForTable('Posts')).map((key) => key.referencedTableName), ['Users']);
}

async function main() {
  await db.sync({ force: true });
  await db.sync({ alter: true });
  await rows();
  await columns();
  await db.drop();
  await db.close();
  console.log('sequelize done');
}

main().catch((error) => {
  console.log(error.message, error.sql);
  process.exit(1);
});
