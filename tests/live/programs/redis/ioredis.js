// ioredis.js PORT USER PASSWORD: uses a Redis server with ioredis, as an application would.
const assert = require('assert/strict');
const Redis = require('ioredis');

async function main(port, username, password) {
  const client = new Redis({host: '127.0.0.1', port, username, password, connectionName: 'io', enableAutoPipelining: true});
  client.on('error', error => { throw error; });
  const bytes = Buffer.from([0, 255, 13, 10]);
  assert.equal(await client.set('bytes', bytes, 'PX', 100000), 'OK');
  assert.deepEqual(await client.getBuffer('bytes'), bytes);
  assert.equal(await client.hset('user', {name: 'Ada', visits: 1}), 2);
  assert.deepEqual(await client.hgetall('user'), {name: 'Ada', visits: '1'});

  const numbers = [...Array(500).keys()];
  assert.deepEqual(await Promise.all(numbers.map(() => client.incr('counter'))), numbers.map(i => i + 1));
  await client.pipeline(numbers.map(i => ['set', `key:${i}`, i])).exec();
  const found = new Set();
  for await (const keys of client.scanStream({match: 'key:*', count: 40})) keys.forEach(key => found.add(key));
  assert.equal(found.size, numbers.length);

  const [first, [error], last] = await client.multi().incr('counter').incr('user').hdel('user', 'name').exec();
  assert.deepEqual([first, error.message.split(' ')[0], last], [[null, 501], 'WRONGTYPE', [null, 1]]);
  const other = client.duplicate();
  await client.watch('counter');
  await other.incr('counter');
  assert.equal(await client.multi().set('counter', 0).exec(), null);
  await Promise.all([client.quit(), other.quit()]);
}

main(...process.argv.slice(2));
