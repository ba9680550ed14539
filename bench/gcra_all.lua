-- Several limits in one request, all or nothing, each by the generic cell rate algorithm. The cost is 1.
-- KEYS: one for each limit. ARGV: max_burst, count and period in seconds of each.
-- Returns whether the request is limited, the fewest tokens left, and the seconds to wait.
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local full_at, remaining, wait = {}, math.huge, 0
for i, key in ipairs(KEYS) do
  local burst = ARGV[3 * i - 2] + 1
  local interval = ARGV[3 * i] * 1000000 / ARGV[3 * i - 1]
  full_at[i] = math.max(now, tonumber(redis.call('GET', key) or now)) + interval
  wait = math.max(wait, full_at[i] - interval * burst - now)
  remaining = math.min(remaining, math.floor(burst - (full_at[i] - now) / interval))
end
if wait > 0 then
  return {1, 0, math.ceil(wait / 1000000)}
end
for i, key in ipairs(KEYS) do
  redis.call('SET', key, full_at[i], 'PX', math.max(1, math.ceil((full_at[i] - now) / 1000)))
end
return {0, remaining, -1}
