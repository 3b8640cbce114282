/* Redlock 4 on a single server, using ioredis. Setup: npm install */
const Redis = require('ioredis');
const Redlock = require('redlock');

async function main() {
  const redis = new Redis(process.env.REDIS_URL, { commandTimeout: 2500 });
  const redlock = new Redlock([redis], { retryCount: 1 });
  const lock = await redlock.lock('invoices', 30000).catch(() => null);
  if (lock) {
    console.log('labkit: enter');
    await redis.set('balance', (await redis.get('balance')) - 30);
    console.log('labkit: leave');
    await lock.unlock();
  }
  redis.disconnect();
}

main();
