# A Redis lock using redis-rb. Setup: gem install redis
require 'redis'
require 'securerandom'

$stdout.sync = true # disable buffering, so that Lock Lab sees each marker immediately
RELEASE = 'if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0'

redis = Redis.new(url: ENV['REDIS_URL'])
token = SecureRandom.uuid
exit unless redis.set('invoices', token, nx: true, px: 30_000)

puts 'labkit: enter'
redis.set('balance', redis.get('balance').to_i - 30)
puts 'labkit: leave'
redis.eval(RELEASE, ['invoices'], [token])
