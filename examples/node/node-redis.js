/* A Redis lock using node-redis. Setup: npm install */
const { createClient } = require('redis');
const { randomUUID } = require('node:crypto');

async function main() {
  const redis = createClient({ url: process.env.REDIS_URL });
  await redis.connect();
  const token = randomUUID();
  if (await redis.set('invoices', token, { NX: true, PX: 30000 })) {
    console.log('labkit: enter');
    await redis.set('balance', (await redis.get('balance')) - 30);
    console.log('labkit: leave');
    await redis.eval(
      'if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end',
      { keys: ['invoices'], arguments: [token] },
    );
  }
  await redis.quit();
}

main();
