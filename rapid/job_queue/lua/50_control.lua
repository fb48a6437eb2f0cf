-- Leader election, worker mode, clock, dead letters and status. See 00_base.lua for the terms.

-- lead: ARGV head, ttl_ms, its fencing token or ''. Acquires or renews the leader lease. A head that was too busy to renew
-- it in time keeps its token if there has been no other leader since. Returns the token (0 if another head is the leader)
-- and the remaining time of the lease (ms).
register_freeing('rapid_v1_lead', function(keys, args)
  local c = context(keys)
  local key, moved = c.P .. 'leader', compensate_clock_step(c)
  local f = redis.call('HMGET', key, 'id', 'token', 'until_ms', 'moved_ms')
  local until_ms = f[3] and f[3] + moved - (f[4] or moved)
  local is_free = not f[1] or f[3] == '0' or until_ms <= c.now
  if not is_free and f[1] ~= args[1] then
    return {0, real_ms(c, math.max(until_ms - c.now, 1))}
  end
  local is_kept = not is_free or (f[1] == args[1] and f[2] == args[3] and f[3] ~= '0')
  local token = is_kept and f[2] or next_tokens(c, 1)[1]
  redis.call('HSET', key, 'id', args[1], 'token', token, 'until_ms', c.now + lease_time(c, args[2]),
    'led_ms', string.format('%.0f', c.server_ms), 'ttl_ms', lease_time(c, args[2]), 'moved_ms', moved)
  redis.call('DEL', c.P .. 'leader_wake')
  return {token, real_lease_ms(c, args[2])}
end)

-- resign: ARGV head, token
register_freeing('rapid_v1_resign', function(keys, args)
  local c = context(keys)
  local f = redis.call('HMGET', c.P .. 'leader', 'id', 'token')
  if f[1] ~= args[1] or f[2] ~= args[2] then
    return 0
  end
  redis.call('HSET', c.P .. 'leader', 'until_ms', 0)
  wake(c, 'leader_wake')
  return 1
end)

local function serve_all(c)
  for _, pool in ipairs(redis.call('SMEMBERS', c.P .. 'pools')) do
    set_mark(c, '_since:' .. pool) -- The backlog may not have counted as waiting.
    serve_common_queue(c, pool)
  end
end

-- Distribute the jobs that the new worker mode allows, and offer workers the jobs in their own queues again.
local function serve_after_mode_change(c)
  serve_all(c)
  if c.mode ~= 'waiting' then
    -- serve_common_queue() does not serve pinned workers and those with jobs of their own: make them claim again.
    for _, id in ipairs(redis.call('ZRANGE', c.P .. 'workers', 0, -1)) do
      if redis.call('HGET', c.P .. 'worker:' .. id, 'state') == 'parked' and redis.call('EXISTS', c.P .. 'wake:' .. id) == 0 then
        send_to_worker(c, id, '')
      end
    end
  end
end

-- mode: ARGV mode.
register_freeing('rapid_v1_mode', function(keys, args)
  local c = context(keys)
  redis.call('HSET', c.P .. 'control', 'mode', args[1])
  c.mode = args[1]
  emit(c, 'control_changed', nil, nil, cjson.encode({mode = args[1]}))
  serve_after_mode_change(c)
  return args[1]
end)

local function wake_all(c)
  wake(c, 'keeper_wake')
  wake(c, 'gather_wake')
  wake(c, 'leader_wake')
end

-- clock: ARGV delta_ms. Moves the job queue's clock forward, so that replays and tests can skip idle time.
register_freeing('rapid_v1_clock', function(keys, args)
  local frozen = redis.call('HEXISTS', keys[1] .. 'control', 'clock_at') == 1
  redis.call('HINCRBY', keys[1] .. 'control', frozen and 'clock_at' or 'clock_offset', args[1])
  local c = context(keys)
  wake_all(c)
  return c.now
end)

-- freeze_clock: Stops the job queue's clock; then only clock() advances it, for stepwise replays and tests.
register_freeing('rapid_v1_freeze_clock', function(keys)
  local c = context(keys)
  redis.call('HSET', c.P .. 'control', 'clock_at', c.now)
  return c.now
end)

-- clock_rate: ARGV rate. Sets the speed of the job queue's clock: 10 to play a night ten times as fast, 0 to stop it.
-- Running leases keep their remaining real time; with its next heartbeat, a process gets the new length.
register_freeing('rapid_v1_clock_rate', function(keys, args)
  local c, rate = context(keys), tonumber(args[1])
  local key = c.P .. 'control'
  if rate == 0 then
    redis.call('HSET', key, 'clock_at', c.now)
    return c.now
  end
  redis.call('HDEL', key, 'clock_at')
  redis.call('HSET', key, 'clock_rate', args[1], 'clock_since', c.server_ms,
    'clock_zero', c.now - (tonumber(c.control.clock_offset or '') or 0))
  if rate > c.rate then
    local factor = rate / c.rate
    local timers = redis.call('ZRANGE', c.P .. 'timers', 0, -1, 'WITHSCORES')
    for i = 1, #timers, 2 do
      if string.find(timers[i], '^[LGW]') and timers[i + 1] + 0 > c.now then
        redis.call('ZADD', c.P .. 'timers', c.now + math.ceil((timers[i + 1] - c.now) * factor), timers[i])
      end
    end
    local until_ms = tonumber(redis.call('HGET', c.P .. 'leader', 'until_ms') or '0')
    if until_ms > c.now then
      redis.call('HSET', c.P .. 'leader', 'until_ms', c.now + math.ceil((until_ms - c.now) * factor))
    end
  end
  wake_all(c)
  return c.now
end)

-- time: the job queue's time (ms) and the speed of its clock; 0 if it is stopped.
register_reading('rapid_v1_time', function(keys)
  local c = context(keys)
  return {c.now, c.control.clock_at and '0' or tostring(c.rate)}
end)

-- retry_dead: ARGV id of a dead letter. Queues its job again and resets the count of attempts.
redis.register_function('rapid_v1_retry_dead', function(keys, args)
  local c, letter = context(keys), args[1]
  local P = c.P
  local f = redis.call('HMGET', P .. 'dead:' .. letter, 'batch', 'detector')
  if not f[1] then
    return refused('not_found', letter)
  end
  local batch, detector = f[1], f[2]
  local b = redis.call('HMGET', P .. 'batch:' .. batch, 'pool', 'forced', 'order', 'version')
  if not b[1] then
    return refused('expired', letter)
  end
  redis.call('DEL', P .. 'dead:' .. letter)
  redis.call('ZREM', P .. 'dead', letter)
  count(c, 'dead_letters_retried')
  if detector == '' then
    redis.call('HSET', P .. 'batch:' .. batch, 'gather_failures', 0)
    gather_at(c, batch, c.now)
    return 1
  end
  redis.call('HSET', P .. 'attempts:' .. batch, detector, 0)
  redis.call('HDEL', P .. 'reasons:' .. batch, detector)
  redis.call('SADD', P .. 'unsettled:' .. batch, detector)
  note_new_jobs(c, b[1])
  reset_backlog_expiry(c, batch)
  distribute_jobs(c, batch, {detector}, b[1], make_score(b[2], b[3]), 0)
  serve_common_queue(c, b[1])
  touch(c, batch)
  if b[4] == '0' then
    schedule_gather(c, batch)
  end
  return 1
end)

-- discard_dead: ARGV id of a dead letter. The detector stays failed.
register_freeing('rapid_v1_discard_dead', function(keys, args)
  redis.call('DEL', keys[1] .. 'dead:' .. args[1])
  return redis.call('ZREM', keys[1] .. 'dead', args[1])
end)

-- dead: ARGV n. Returns the newest n dead letters, newest first.
register_reading('rapid_v1_dead', function(keys, args)
  local P, letters = keys[1], {}
  for _, letter in ipairs(redis.call('ZREVRANGE', P .. 'dead', 0, args[1] - 1)) do
    local f = redis.call('HMGET', P .. 'dead:' .. letter, 'error', 'attempts', 'at_ms', 'raw_uri', 'spec')
    if f[1] then
      letters[#letters + 1] = {letter, unpack(f)}
    end
  end
  return letters
end)

-- status: no arguments. JSON.
register_reading('rapid_v1_status', function(keys)
  local c = context(keys)
  local P, queues, workers, counters = c.P, {}, {}, {}
  for _, pool in ipairs(redis.call('SMEMBERS', P .. 'pools')) do
    local current, total, oldest = count_queued_jobs(c, pool)
    queues[#queues + 1] = {pool = pool, current = current, backlog = total - current,
      oldest = oldest and math.floor(oldest / 2)}
  end
  for _, id in ipairs(redis.call('ZRANGE', P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', P .. 'worker:' .. id, 'state', 'jobs', 'seen_ms', 'pools', 'host', 'pinned')
    workers[#workers + 1] = {worker_id = id, state = f[1] or 'idle', jobs = f[2] or '', seen_ms = tonumber(f[3] or '0'),
      pools = f[4] or '', host = f[5] or '', pinned = f[6] or ''}
  end
  local flat = redis.call('HGETALL', P .. 'counters')
  for i = 1, #flat, 2 do
    if string.sub(flat[i], 1, 1) ~= '_' then -- names with an underscore are not counters; see compensate_clock_step
      counters[flat[i]] = tonumber(flat[i + 1])
    end
  end
  local timers = {L = 0, R = 0, G = 0}
  for _, timer in ipairs(redis.call('ZRANGE', P .. 'timers', 0, -1)) do
    local letter = string.sub(timer, 1, 1)
    if timers[letter] then
      timers[letter] = timers[letter] + 1
    end
  end
  local leader = redis.call('HMGET', P .. 'leader', 'id', 'until_ms')
  local leads = leader[1] and tonumber(leader[2]) > c.now
  return cjson.encode({now_ms = c.now, mode = c.mode, queues = queues, workers = workers, counters = counters,
    running = timers.L, delayed = timers.R, gathers_running = timers.G,
    gathers_due = redis.call('ZCARD', P .. 'gathers'), dead_letters = redis.call('ZCARD', P .. 'dead'),
    -- Leave out the random suffix that distinguishes processes with the same name.
    leader = leads and (string.gsub(leader[1], '/%x+$', '')) or '', leader_until_ms = leads and tonumber(leader[2]) or 0})
end)

-- publish: ARGV kind, batch, detector, data (JSON)
register_freeing('rapid_v1_publish', function(keys, args)
  emit(context(keys), args[1], args[2], args[3], args[4])
  return 1
end)

-- now: the job queue's time (ms).
register_reading('rapid_v1_now', function(keys)
  return context(keys).now
end)
