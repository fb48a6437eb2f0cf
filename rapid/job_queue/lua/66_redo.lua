-- Reprocessing of detectors, and recovery of lost results. See 00_base.lua for the terms.

-- Delete the final state of a detector, and make the leases of earlier workers invalid.
local function reset_detector(c, batch, detector, uri)
  local P = c.P
  if redis.call('SREM', P .. 'finished:' .. batch, detector) == 1 then
    count(c, 'results_replaced')
  end
  redis.call('HDEL', P .. 'metrics:' .. batch, detector)
  redis.call('HDEL', P .. 'reasons:' .. batch, detector)
  redis.call('HDEL', P .. 'attempts:' .. batch, detector)
  forget_failures(c, batch, detector)
  redis.call('DEL', P .. 'dead:' .. make_job_id(batch, detector))
  redis.call('ZREM', P .. 'dead', make_job_id(batch, detector))
  redis.call('HDEL', P .. 'leases:' .. batch, detector)
  redis.call('HSET', P .. 'raws:' .. batch, detector, uri)
  redis.call('SADD', P .. 'unsettled:' .. batch, detector)
end

-- Take a job from its queue, its timer or its worker. Returns whether there was one.
local function withdraw_job(c, batch, detector, pool)
  local job = make_job_id(batch, detector)
  local token, id, class, _, state = read_detector_lease(c, batch, detector)
  if state == 'held' then
    end_lease(c, batch, detector, token, id, class, 'expired')
    return true
  end
  return unqueue(c, job, pool, detector) + redis.call('ZREM', c.P .. 'timers', 'R' .. job) > 0
end

-- Queue detectors again, and request one new summary after them.
local function requeue_detectors(c, batch, detectors, pool, score)
  if #detectors > 0 then
    -- The finished set will have the same size as before, so its size alone would not show the change.
    redis.call('HSET', c.P .. 'batch:' .. batch, 'gathered_n', -1)
    redis.call('HDEL', c.P .. 'batch:' .. batch, 'regather_at')
    note_new_jobs(c, pool)
    reset_backlog_expiry(c, batch)
    distribute_jobs(c, batch, detectors, pool, score, 0)
    serve_common_queue(c, pool)
    count(c, 'redone', #detectors)
    schedule_gather(c, batch)
  end
  touch(c, batch)
end

-- redo: ARGV batch, raws (JSON: detector, URI). Detectors that have ended run again, as backlog, under new leases; all
-- others of the batch stay as they are, and one new summary follows. Nothing is done while a gather of the batch runs,
-- because it would mistake old results for new ones. Returns how many were queued; -1 for an unknown batch, -2 for one
-- that is being gathered.
redis.register_function('rapid_v1_redo', function(keys, args)
  local c, batch = context(keys), args[1]
  local P = c.P
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'pool', 'order', 'gathering', 'version')
  if not f[1] then
    return -1
  end
  if f[3] == '1' then
    return -2
  end
  local detectors = {}
  for detector, uri in pairs(cjson.decode(args[2])) do
    local reason = redis.call('HGET', P .. 'reasons:' .. batch, detector)
    -- Ended without a result and in no queue: failed, cancelled by its requester, or too old for the backlog.
    local has_failed = reason and (string.sub(reason, 1, 6) == 'failed' or string.sub(reason, 1, 8) == 'excluded'
      or has_expired(reason))
    if has_failed or redis.call('SISMEMBER', P .. 'finished:' .. batch, detector) == 1 then
      reset_detector(c, batch, detector, uri)
      detectors[#detectors + 1] = detector
    end
  end
  requeue_detectors(c, batch, detectors, f[1], f[2] * 2)
  return #detectors
end)

-- remove_outdated: ARGV batch, revision of the raws or '', number of stored results that stay valid. Removes a batch that
-- was enqueued for an earlier revision, or for any, with its jobs and its dead letters. Returns the last version of a
-- summary that it has made or begun.
register_freeing('rapid_v1_remove_outdated', function(keys, args)
  local c, batch = context(keys), args[1]
  local fields = read_batch(c, batch, 'spec', 'pool', 'version', 'gathering')
  if not fields.spec or (cjson.decode(fields.spec).control.raw_revision or 0) >= (tonumber(args[2]) or math.huge) then
    return 0
  end

  for _, detector in ipairs(redis.call('SMEMBERS', c.P .. 'expected:' .. batch)) do
    local job = make_job_id(batch, detector)
    withdraw_job(c, batch, detector, fields.pool)
    redis.call('DEL', c.P .. 'dead:' .. job)
    redis.call('ZREM', c.P .. 'dead', job)
  end

  local n_replaced = redis.call('SCARD', c.P .. 'finished:' .. batch) - args[3]
  count(c, n_replaced < 0 and 'finished' or 'results_replaced', math.abs(n_replaced)) -- a stored result may be unreported
  delete_batch(c, batch)
  return fields.version + fields.gathering
end)

-- discard: ARGV batch, detector or '' for all. Fails jobs that are queued, running or delayed. Returns their number.
register_freeing('rapid_v1_discard', function(keys, args)
  local c, batch, n_discarded = context(keys), args[1], 0
  local pool = read_batch(c, batch, 'pool').pool
  for _, detector in ipairs(redis.call('SMEMBERS', c.P .. 'expected:' .. batch)) do
    if (args[2] == '' or args[2] == detector) and withdraw_job(c, batch, detector, pool) then
      settle(c, batch, detector, 'failed', 'an operator has discarded its job')
      reschedule_after_result(c, batch)
      n_discarded = n_discarded + 1
    end
  end
  return n_discarded
end)

-- regather: ARGV batch. Asks for a new summary, unless one is being made. Returns 0 for an unknown batch.
register_freeing('rapid_v1_regather', function(keys, args)
  local c, batch = context(keys), args[1]
  local gathering = read_batch(c, batch, 'gathering').gathering
  if gathering == '0' then
    request_regather(c, batch)
    schedule_gather(c, batch)
  end
  return gathering and 1 or 0
end)

-- unread: ARGV n. Ids of the batches, of the n posted last, with detectors that are quarantined or wait for a raw.
register_reading('rapid_v1_unread', function(keys, args)
  local P, found = keys[1], {}
  for _, batch in ipairs(redis.call('ZREVRANGE', P .. 'recent', 0, args[1] - 1)) do
    local is_unread = redis.call('SCARD', P .. 'waiting:' .. batch) > 0
    for _, reason in ipairs(redis.call('HVALS', P .. 'reasons:' .. batch)) do
      is_unread = is_unread or string.sub(reason, 1, 11) == 'quarantined'
    end
    if is_unread then
      found[#found + 1] = batch
    end
  end
  return found
end)

-- restore: ARGV batch, results (JSON: detector, metrics as JSON), version of the newest stored summary, and its number of
-- finished detectors. Restores results that Redis has lost with its last writes, so that it still lists their detectors as
-- quarantined or waiting for a raw. Also restores a lost summary version. Returns the number of restored detectors; -1 for
-- an unknown batch, -2 for one that is being gathered.
register_freeing('rapid_v1_restore', function(keys, args)
  local c, batch, detectors, metrics = context(keys), args[1], {}, {}
  local P, key = c.P, keys[1] .. 'batch:' .. args[1]
  local f = redis.call('HMGET', key, 'version', 'gathering')
  if not f[1] then
    return -1
  end
  if f[2] == '1' then
    return -2
  end
  for detector, found in pairs(cjson.decode(args[2])) do
    local reason = redis.call('HGET', P .. 'reasons:' .. batch, detector) or ''
    if string.sub(reason, 1, 11) == 'quarantined' or redis.call('SISMEMBER', P .. 'waiting:' .. batch, detector) == 1 then
      detectors[#detectors + 1] = detector
      table.insert(metrics, detector)
      table.insert(metrics, found)
    end
  end
  if #detectors > 0 then
    call_many('SREM', P .. 'waiting:' .. batch, detectors)
    call_many('SREM', P .. 'unsettled:' .. batch, detectors)
    call_many('HDEL', P .. 'reasons:' .. batch, detectors)
    call_many('SADD', P .. 'finished:' .. batch, detectors)
    call_many('HSET', P .. 'metrics:' .. batch, metrics)
    redis.call('HSETNX', key, 'first_ms', c.now)
  end
  local is_older = tonumber(args[3]) > tonumber(f[1])
  if is_older then
    redis.call('HSET', key, 'version', args[3], 'gathered_n', args[4])
  end
  if is_older or #detectors > 0 then
    touch(c, batch)
    schedule_gather(c, batch)
  end
  return #detectors
end)
