-- The work ahead of a new exposure ------------------------------------------------------

-- load: ARGV pool, pipeline. Returns the number of workers of the pool, of those with current jobs, of those with
-- backlog jobs, of waiting current jobs, and the mean time of a job of the pipeline (ms), or '' if none has run yet.
register_reading('rapid_v1_load', function(keys, args)
  local c, pool = context(keys), args[1]
  local P, workers, current, backlog = c.P, 0, 0, 0
  for _, id in ipairs(redis.call('ZRANGE', P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', P .. 'worker:' .. id, 'pools', 'state', 'class')
    if f[1] and f[2] ~= 'silent' and string.find(',' .. f[1] .. ',', ',' .. pool .. ',', 1, true) then
      workers = workers + 1
      if f[2] == 'busy' and f[3] == 'current' then
        current = current + 1
      elseif f[2] == 'busy' then
        backlog = backlog + 1
      end
    end
  end
  local waiting = redis.call('ZCOUNT', P .. 'queue:' .. pool, min_current_score(c, pool), '+inf')
    + redis.call('ZCOUNT', P .. 'held:' .. pool, min_current_score(c, pool), '+inf')
  for _, detector in ipairs(redis.call('HKEYS', P .. 'pins:' .. pool)) do
    waiting = waiting + redis.call('ZCOUNT', P .. 'pinned:' .. pool .. ':' .. detector, min_current_score(c, pool), '+inf')
  end
  return {workers, current, backlog, waiting, redis.call('HGET', P .. 'costs', args[2]) or ''}
end)
