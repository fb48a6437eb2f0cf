-- The work ahead of a new exposure ------------------------------------------------------

-- load: ARGV pool, pipeline. Returns the number of workers of the pool, of those with current jobs, of those with
-- backlog jobs, of waiting current jobs, and the mean time of a job of the pipeline (ms), or '' if none has run yet.
register_reading('rapid_v1_load', function(keys, args)
  local c, pool = context(keys), args[1]
  local P, workers, current, backlog = c.P, 0, 0, 0
  for _, id in ipairs(redis.call('ZRANGE', P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', P .. 'worker:' .. id, 'pools', 'state', 'class', 'rest_until')
    if has_item(f[1], pool) and f[2] ~= 'silent' and not f[4] then
      workers = workers + 1
      if f[2] == 'busy' and f[3] == 'current' then
        current = current + 1
      elseif f[2] == 'busy' then
        backlog = backlog + 1
      end
    end
  end
  local waiting = count_queued_jobs(c, pool)
  return {workers, current, backlog, waiting, redis.call('HGET', P .. 'costs', args[2]) or ''}
end)
