-- A sliding window of requests and tokens, with reservations. A sorted set has the calls' times, and a hash their costs and the sum.
-- ARGV: "reserve", id, cost, most requests, most tokens, length in seconds; or "settle", id, cost. Returns whether it took effect.
local times, costs, id, cost = KEYS[1], KEYS[2], ARGV[2], tonumber(ARGV[3])
if ARGV[1] == 'reserve' then
  local time = redis.call('TIME')
  local now = time[1] + time[2] / 1000000
  for _, old in ipairs(redis.call('ZRANGEBYSCORE', times, 0, now - ARGV[6])) do
    redis.call('HINCRBY', costs, 'sum', 0 - redis.call('HGET', costs, old))
    redis.call('HDEL', costs, old)
    redis.call('ZREM', times, old)
  end
  if redis.call('ZCARD', times) >= tonumber(ARGV[4]) or (redis.call('HGET', costs, 'sum') or 0) + cost > tonumber(ARGV[5]) then
    return 0
  end
  redis.call('ZADD', times, now, id)
elseif not redis.call('ZSCORE', times, id) then
  return 0
end
redis.call('HINCRBY', costs, 'sum', cost - (redis.call('HGET', costs, id) or 0))
redis.call('HSET', costs, id, cost)
return 1
