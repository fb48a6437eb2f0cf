-- Statistics of workers, for the display and the command line ------------------------------

-- tell_worker: ARGV worker, resident memory of it and its payload processes [MB], its pools.
-- Returns whether the worker is registered. An unregistered one is still starting, and is listed as such for users.
register_freeing('rapid_v1_tell_worker', function(keys, args)
  local key, starting = keys[1] .. 'worker:' .. args[1], keys[1] .. 'starting'
  if redis.call('EXISTS', key) == 0 then -- a hash with only the memory would look like a worker
    if args[3] and args[3] ~= '' then
      -- Use pcall, because the server's ACL may be from a release that did not have this key.
      redis.pcall('ZADD', starting, context(keys).now, args[1] .. ' ' .. args[3])
      redis.pcall('PEXPIRE', starting, STARTING_MS)
    end
    return 0
  end
  redis.call('HSET', key, 'memory_mb', args[2])
  redis.pcall('ZREM', starting, args[1] .. ' ' .. (args[3] or ''))
  return 1
end)

-- worker_facts: no arguments. Returns JSON with the statistics of each worker that `status` leaves out.
local function worker_facts(keys)
  local c = context(keys)
  local P, found = c.P, {}
  local pools = redis.call('SMEMBERS', P .. 'pools')
  for _, id in ipairs(redis.call('ZRANGE', P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', P .. 'worker:' .. id, 'jobs', 'memory_mb', 'pinned')
    local stats = {is_restarting = redis.call('EXISTS', P .. 'restart:' .. id) == 1, memory_mb = tonumber(f[2] or ''), n_own = 0}
    local first = string.match(f[1] or '', '%S+')
    if first then
      local batch, detector = split_job(first)
      local _, _, _, since = read_detector_lease(c, batch, detector)
      stats.since_ms = tonumber(since or '')
    end
    for _, pool in ipairs(pools) do
      stats.n_own = stats.n_own + redis.call('ZCARD', P .. 'own:' .. pool .. ':' .. id)
      for detector in string.gmatch(f[3] or '', '%d+') do
        stats.n_own = stats.n_own + redis.call('ZCARD', P .. 'pinned:' .. pool .. ':' .. detector)
      end
    end
    found[id] = stats
  end
  return next(found) and cjson.encode(found) or '{}'
end
register_reading('rapid_v1_worker_facts', worker_facts)
