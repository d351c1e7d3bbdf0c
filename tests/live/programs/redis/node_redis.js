// node_redis.js PORT USER PASSWORD PROTOCOL: uses a Redis server with node-redis, as an application would.
const assert = require('assert/strict');
const {createClient, WatchError} = require('redis');

async function main(port, user, password, protocol) {
  const client = await createClient({url: `redis://${user}:${password}@127.0.0.1:${port}/0`, RESP: Number(protocol)}).connect();
  assert.equal(await client.set('a', 'é', {expiration: {type: 'EX', value: 100}, condition: 'NX'}), 'OK');
  assert.deepEqual(await client.mGet(['a', 'missing']), ['é', null]);
  assert.ok(await client.pTTL('a') > 0);
  assert.equal(await client.hSet('user', {name: 'Ada', visits: 1}), 2);
  assert.deepEqual({...await client.hGetAll('user')}, {name: 'Ada', visits: '1'});

  const numbers = [...Array(500).keys()];
  await Promise.all(numbers.map(i => client.set(`key:${i}`, `${i}`)));
  assert.deepEqual(await Promise.all(numbers.map(i => client.get(`key:${i}`))), numbers.map(String));
  const found = new Set();
  for await (const keys of client.scanIterator({MATCH: 'key:*', COUNT: 40})) keys.forEach(key => found.add(key));
  assert.equal(found.size, numbers.length);

  assert.deepEqual(await client.multi().incr('counter').hIncrBy('user', 'visits', 2).get('a').exec(), [1, 3, 'é']);
  const other = await client.duplicate().connect();
  await client.watch('counter');
  await other.del('counter');
  await assert.rejects(client.multi().incr('counter').exec(), WatchError);
  await Promise.all([client.close(), other.close()]);
}

main(...process.argv.slice(2));
