-- The request of a paid API: a rate by the generic cell rate algorithm, and a quota for 30 days that counts an id once.
-- All or nothing, and the cost is 1. ARGV: key, id, rate a second, burst, quota.
-- Returns whether the request is limited, what is left of the quota, and the seconds to wait.
local key, id, interval, burst, quota = ARGV[1], ARGV[2], 1000000 / ARGV[3], tonumber(ARGV[4]), tonumber(ARGV[5])
local period = 30 * 86400
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local pace, counter, call = 'pace:' .. key, 'calls:' .. math.floor(time[1] / period) .. key, 'id:' .. key .. id

local full_at = math.max(now, tonumber(redis.call('GET', pace) or now)) + interval
if full_at - now > interval * burst then
  return {1, 0, math.ceil((full_at - now - interval * burst) / 1000000)}
end
local left = tonumber(redis.call('GET', call))
if not left then
  left = quota - tonumber(redis.call('GET', counter) or 0) - 1
  if left < 0 then
    return {1, 0, period - time[1] % period}
  end
  if redis.call('INCR', counter) == 1 then
    redis.call('EXPIRE', counter, 2 * period)
  end
  redis.call('SET', call, left, 'EX', 600)
end
redis.call('SET', pace, full_at, 'PX', math.ceil((full_at - now) / 1000))
return {0, left, -1}
