// scripted.js LIBRARY PORT USER PASSWORD STOP: uses a library of Node.js on several connections until the file STOP
// exists. tests/long/clients/redis_libraries.py checks the numbers that it prints.
const fs = require('fs');
const Redis = require('ioredis');
const Redlock = require('redlock').default;
const {RateLimiterRedis} = require('rate-limiter-flexible');

const CONNECTIONS = 4;
const [library, port, username, password, stop] = process.argv.slice(2);
let tickets = 0;

const libraries = {
  redlock(client) {
    const redlock = new Redlock([client], {retryCount: -1, retryDelay: 20, retryJitter: 10});
    return async () => {
      const lock = await redlock.acquire(['node-lock-a', 'node-lock-b'], 300000);
      const number = Number(await client.get('node-count')) + 1;
      const extended = await lock.extend(300000);
      await client.set('node-count', number);
      await extended.release();
      return number;
    };
  },
  limiter(client) {
    const limiter = new RateLimiterRedis({storeClient: client, points: 5, duration: 3600});
    return () => {
      const visitor = Math.floor(tickets++ / 10);
      return limiter.consume(visitor).then(() => visitor, refusal => { if (refusal instanceof Error) throw refusal; });
    };
  },
};

async function work() {
  const client = new Redis({host: '127.0.0.1', port, username, password});
  const operation = libraries[library](client);
  while (!fs.existsSync(stop)) {
    const number = await operation();
    if (number !== undefined) fs.writeSync(1, `${number}\n`);
  }
  await client.quit();
}

Promise.all(Array.from({length: CONNECTIONS}, work));
