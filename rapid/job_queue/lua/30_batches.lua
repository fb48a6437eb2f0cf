-- Batches: all jobs of one pipeline on one exposure. See 00_base.lua for the terms. ----

local function decode_detector_list(json)
  local list = cjson.decode(json)
  for i, detector in ipairs(list) do
    list[i] = tostring(detector)
  end
  return list
end

-- Queue jobs of detectors whose raws have arrived. Returns started, queued.
local function queue_raws(c, batch, detectors, pool, score, grace_ms, score_of_detector)
  if #detectors == 0 then
    return 0, 0
  end
  note_new_jobs(c, pool)
  reset_backlog_expiry(c, batch)
  local started = distribute_jobs(c, batch, detectors, pool, score, grace_ms, score_of_detector)
  started = started + serve_common_queue(c, pool)
  return started, #detectors - started
end

-- Add arrived raws to an existing batch. Returns the numbers of started and queued jobs, and the unexpected detectors.
local function arrive(c, batch, raws)
  local P = c.P
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'pool', 'forced', 'order', 'grace_ms', 'final')
  local unexpected, detectors, scores = {}, {}, {}
  for detector, uri in pairs(raws) do
    local is_new = false
    if redis.call('SISMEMBER', P .. 'expected:' .. batch, detector) == 0 then
      if f[5] == '1' then
        unexpected[#unexpected + 1] = tonumber(detector)
      else
        redis.call('SADD', P .. 'expected:' .. batch, detector)
        redis.call('SADD', P .. 'unsettled:' .. batch, detector)
        is_new = true
      end
    end
    local waited = redis.call('SREM', P .. 'waiting:' .. batch, detector) == 1
    local reason = redis.call('HGET', P .. 'reasons:' .. batch, detector)
    if reason and string.sub(reason, 1, 10) == 'superseded' then
      scores[detector] = f[3] * 2
    elseif reason and string.sub(reason, 1, 11) == 'quarantined' then
      -- A good file has replaced a quarantined one.
      redis.call('HDEL', P .. 'reasons:' .. batch, detector)
      redis.call('SADD', P .. 'unsettled:' .. batch, detector)
      waited = true
    end
    if waited or is_new then
      redis.call('HSET', P .. 'raws:' .. batch, detector, uri)
      detectors[#detectors + 1] = detector
    end
  end
  local started, queued = queue_raws(c, batch, detectors, f[1], make_score(f[2], f[3]), tonumber(f[4]), scores)
  return started, queued, unexpected
end

-- Create a batch. This has the same effect as arrive, but uses only a few commands for all detectors together.
local function begin_batch(c, batch, options, expected, raws, excluded, deferred, finished)
  local P, wanted, scores, unexpected = c.P, {}, {}, {}
  local order_score = make_score(tostring(options.forced), options.order)
  for _, detector in ipairs(expected) do
    wanted[detector] = true
  end
  local function want(detector)
    if not wanted[detector] then
      wanted[detector] = true
      expected[#expected + 1] = detector
    end
  end
  for detector in pairs(finished) do
    want(detector)
  end
  for detector in pairs(raws) do
    if options.final == 0 then
      want(detector)
    elseif not wanted[detector] then
      unexpected[#unexpected + 1] = tonumber(detector)
    end
  end
  local unsettled, waiting, queue, uris, reasons, done, metrics = {}, {}, {}, {}, {}, {}, {}
  for _, detector in ipairs(expected) do
    if finished[detector] then
      done[#done + 1] = detector
      table.insert(metrics, detector)
      table.insert(metrics, finished[detector])
    elseif excluded[detector] then
      table.insert(reasons, detector)
      table.insert(reasons, 'excluded|' .. excluded[detector])
    else
      if deferred[detector] then
        -- Deferred to the backlog: the job is still queued, but the gather does not wait for it.
        table.insert(reasons, detector)
        table.insert(reasons, 'superseded|' .. deferred[detector])
        scores[detector] = options.order * 2
      else
        unsettled[#unsettled + 1] = detector
      end
      if raws[detector] then
        queue[#queue + 1] = detector
        table.insert(uris, detector)
        table.insert(uris, raws[detector])
      else
        waiting[#waiting + 1] = detector
      end
    end
  end
  call_many('SADD', P .. 'expected:' .. batch, expected)
  call_many('SADD', P .. 'unsettled:' .. batch, unsettled)
  call_many('SADD', P .. 'waiting:' .. batch, waiting)
  call_many('SADD', P .. 'finished:' .. batch, done)
  call_many('HSET', P .. 'metrics:' .. batch, metrics)
  call_many('HSET', P .. 'reasons:' .. batch, reasons)
  call_many('HSET', P .. 'raws:' .. batch, uris)
  if #done > 0 then
    redis.call('HSET', P .. 'batch:' .. batch, 'first_ms', c.now)
  end
  if options.version > 0 and options.gathered_n == 0 and #queue > 0 then
    -- Stored results are made again. If no job succeeds, only the batch's completion asks for the summary that says so.
    redis.call('HSET', P .. 'batch:' .. batch, 'gathered_open', 1)
  end
  emit(c, 'exposure_posted', batch, nil, cjson.encode({expected = #expected, pool = options.pool}))
  local started, queued = queue_raws(c, batch, queue, options.pool, order_score, options.grace_ms, scores)
  return started, queued, unexpected
end

-- post: ARGV batch, spec, info, options (JSON), expected, raws, excluded, superseded (deferred to the backlog), finished
-- (JSON), the head's fencing token or ''. Enqueues a batch. A repeated call adds only new detectors.
redis.register_function('rapid_v1_post', function(keys, args)
  local c, batch = context(keys), args[1]
  local P, key = c.P, keys[1] .. 'batch:' .. args[1]
  if args[10] ~= '' then
    local leading = redis.call('HGET', P .. 'leader', 'token')
    if leading and tonumber(leading) > tonumber(args[10]) then
      return refused('not_leader', 'another head leads')
    end
  end
  local options = cjson.decode(args[4])
  local created = redis.call('EXISTS', key) == 0
  if created then
    note_new_jobs(c, options.pool) -- before the earlier jobs become backlog
    local order = options.order
    if options.forced == 0 and order >= newest_order(c, options.pool) then
      redis.call('HSET', P .. 'control', 'newest:' .. options.pool,
        string.format('%.0f|%.0f', order, c.now + NEWEST_TTL_MS))
      c.newest[options.pool] = order
    end
    update_pair_state(c, options)
    -- An urgent batch is sorted as if it were newer, but does not turn the exposures that it overtakes into backlog.
    options.order = order + (options.lead or 0)
    redis.call('HSET', key, 'spec', args[2], 'info', args[3], 'order', options.order, 'pool', options.pool, 'forced', options.forced,
      'backlog_age_ms', options.backlog_age_ms,
      'posted_ms', c.now, 'gather_ms', options.gather_ms, 'regather_ms', options.regather_ms,
      'deadline_ms', c.now + options.deadline_ms, 'max_attempts', options.max_attempts, 'ttl_ms', options.ttl_ms,
      'grace_ms', options.grace_ms, 'backoff_ms', options.backoff_ms, 'version', options.version, 'gathered_n', options.gathered_n,
      'gathering', 0, 'final', options.final, 'choice', options.choice)
    redis.call('SADD', P .. 'pools', options.pool)
    redis.call('ZADD', P .. 'recent', c.now, batch)
    redis.call('ZREMRANGEBYRANK', P .. 'recent', 0, -1 - MAX_RECENT_BATCHES)
    trim_displaced_batch(c)
    count(c, 'posted')
  else
    options.order = options.order + (options.lead or 0)
    if options.final == 1 then
      redis.call('HSET', key, 'final', 1)
    end
    if options.renews_info == 1 then
      redis.call('HSET', key, 'info', args[3])
      request_regather(c, batch)
    end
  end
  local expected, raws = decode_detector_list(args[5]), cjson.decode(args[6])
  local excluded, superseded = cjson.decode(args[7]), cjson.decode(args[8])
  local started, queued, unexpected
  if created then
    started, queued, unexpected =
      begin_batch(c, batch, options, expected, raws, excluded, superseded, cjson.decode(args[9]))
  else
    -- The detectors of an exposure are selected once. A later selection, made with another control state, adds only
    -- detectors that had no state yet, so that a control change never affects an exposure in progress.
    local same, added = redis.call('HGET', key, 'choice') == options.choice, {}
    for _, detector in ipairs(expected) do
      if redis.call('SADD', P .. 'expected:' .. batch, detector) == 1 then
        redis.call('SADD', P .. 'unsettled:' .. batch, detector)
        redis.call('SADD', P .. 'waiting:' .. batch, detector)
        added[detector] = true
      end
    end
    for detector, reason in pairs(excluded) do
      if redis.call('SISMEMBER', P .. 'waiting:' .. batch, detector) == 1 then
        settle(c, batch, detector, 'excluded', reason)
      end
    end
    for detector, reason in pairs(superseded) do
      if (same or added[detector]) and redis.call('SISMEMBER', P .. 'waiting:' .. batch, detector) == 1 then
        redis.call('HSET', P .. 'reasons:' .. batch, detector, 'superseded|' .. reason)
        redis.call('SREM', P .. 'unsettled:' .. batch, detector)
      end
    end
    started, queued, unexpected = arrive(c, batch, raws)
  end
  touch(c, batch)
  schedule_gather(c, batch)
  local class = is_current(c, options.pool, make_score(tostring(options.forced), options.order)) and 'current' or 'backlog'
  return {created and 1 or 0, started, queued, unexpected, class}
end)

-- arrive: ARGV batch, raws (JSON). Returns the number of enqueued jobs; -1 for an unknown batch.
redis.register_function('rapid_v1_arrive', function(keys, args)
  local c, batch = context(keys), args[1]
  if redis.call('EXISTS', c.P .. 'batch:' .. batch) == 0 then
    return -1
  end
  local started, queued = arrive(c, batch, cjson.decode(args[2]))
  touch(c, batch)
  return started + queued
end)

-- settle: ARGV batch, state (quarantined, excluded, superseded), reasons (JSON). Detectors that run or are settled
-- stay as they are, except that a deferred one can be quarantined. Returns how many were settled; -1 for an unknown batch.
register_freeing('rapid_v1_settle', function(keys, args)
  local c, batch, settled = context(keys), args[1], 0
  local P = c.P
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'pool', 'order')
  if not f[1] then
    return -1
  end
  for detector, reason in pairs(cjson.decode(args[3])) do
    local job = make_job_id(batch, detector)
    local _, _, _, _, state = read_detector_lease(c, batch, detector)
    local is_open = redis.call('SISMEMBER', P .. 'unsettled:' .. batch, detector) == 1
      or (args[2] == 'quarantined' and is_deferred(redis.call('HGET', P .. 'reasons:' .. batch, detector)))
    if state ~= 'held' and is_open then
      if args[2] == 'superseded' then
        if unqueue(c, job, f[1], detector) == 1 then
          distribute_jobs(c, batch, {detector}, f[1], f[2] * 2, 0)
        end
        redis.call('HSET', P .. 'reasons:' .. batch, detector, 'superseded|' .. reason)
        redis.call('SREM', P .. 'unsettled:' .. batch, detector)
      else
        unqueue(c, job, f[1], detector)
        clear_timer(c, 'R' .. job)
        settle(c, batch, detector, args[2], reason)
      end
      settled = settled + 1
    end
  end
  touch(c, batch)
  schedule_gather(c, batch)
  return settled
end)

-- expect: ARGV batch, expected (JSON list). Set the expected detectors once they are known, or reduce them after a
-- partial read-out. Detectors whose raw has arrived stay expected. Returns their number; -1 for an unknown batch.
register_freeing('rapid_v1_expect', function(keys, args)
  local c, batch, wanted = context(keys), args[1], {}
  local P = c.P
  if redis.call('EXISTS', P .. 'batch:' .. batch) == 0 then
    return -1
  end
  for _, detector in ipairs(decode_detector_list(args[2])) do
    wanted[detector] = true
    if redis.call('SADD', P .. 'expected:' .. batch, detector) == 1 then
      redis.call('SADD', P .. 'unsettled:' .. batch, detector)
      redis.call('SADD', P .. 'waiting:' .. batch, detector)
    end
  end
  for _, detector in ipairs(redis.call('SMEMBERS', P .. 'waiting:' .. batch)) do
    if not wanted[detector] then
      redis.call('SREM', P .. 'waiting:' .. batch, detector)
      redis.call('SREM', P .. 'expected:' .. batch, detector)
      redis.call('SREM', P .. 'unsettled:' .. batch, detector)
      if redis.call('HDEL', P .. 'reasons:' .. batch, detector) == 1 then
        request_regather(c, batch)
      end
    end
  end
  redis.call('HSET', P .. 'batch:' .. batch, 'final', 1)
  touch(c, batch)
  schedule_gather(c, batch)
  return redis.call('SCARD', P .. 'expected:' .. batch)
end)

-- End a job that is too old. If the summary has waited for it, and an input was unavailable, its detector is lost.
local function expire_job(c, batch, detector)
  local was_away = redis.call('HEXISTS', c.P .. 'attempts:' .. batch, 'away:' .. detector) == 1
  if was_away and redis.call('SISMEMBER', c.P .. 'unsettled:' .. batch, detector) == 1 then
    local failure = {code = 'unavailable', message = 'its raw or a store was unavailable until the job expired'}
    give_up_job(c, batch, detector, cjson.encode(failure))
  else
    settle(c, batch, detector, 'superseded', EXPIRED_CODE)
  end
end

-- Remove unprocessed jobs from the backlog because they are too old. Returns their number.
local function expire_backlog(c, batch)
  local P, expired = c.P, 0
  local pool = redis.call('HGET', P .. 'batch:' .. batch, 'pool')
  if not pool then
    return 0
  end
  for _, detector in ipairs(redis.call('SMEMBERS', P .. 'expected:' .. batch)) do
    local job = make_job_id(batch, detector)
    local queued = unqueue(c, job, pool, detector) + redis.call('ZREM', P .. 'timers', 'R' .. job)
    if queued > 0 then
      expire_job(c, batch, detector)
      expired = expired + 1
    end
  end
  if expired > 0 then
    count(c, 'expired', expired)
    schedule_gather(c, batch)
    trim_batch(c, batch)
  end
  return expired
end

-- Delete all keys of a batch at once.
local function delete_batch(c, batch)
  local P = c.P
  expire_backlog(c, batch)
  for _, detector in ipairs(redis.call('HKEYS', P .. 'leases:' .. batch)) do
    local token, id, class, _, state = read_detector_lease(c, batch, detector)
    if state == 'held' then
      end_lease(c, batch, detector, token, id, class, 'expired')
    end
  end
  redis.call('ZREM', P .. 'gathers', batch)
  redis.call('ZREM', P .. 'recent', batch)
  clear_timer(c, 'X' .. batch)
  clear_timer(c, 'H' .. batch)
  clear_timer(c, 'G' .. batch)
  for _, name in ipairs({'batch:', 'expected:', 'waiting:', 'unsettled:', 'finished:', 'reasons:', 'raws:', 'metrics:',
    'attempts:', 'leases:'}) do
    redis.call('DEL', P .. name .. batch)
  end
end
