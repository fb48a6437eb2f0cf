-- Workers and their jobs. See 00_base.lua for the terms. -------------------------------

local function encode_error(code, message, worker)
  return cjson.encode({code = code, message = message, worker = worker})
end

-- Whether the message with a lease is still in the worker's wake list, so that the worker never received it.
local function is_undelivered(c, id, token)
  local last = redis.call('LINDEX', c.P .. 'wake:' .. id, -1)
  return last and string.find(last, '"' .. token .. '"', 1, true) ~= nil
end

-- Take a job away from its worker. For how, see requeue_or_fail.
local function revoke_lease(c, id, job, how, state, error_json)
  local batch, detector = split_job(job)
  local token, holder, class, since, held = read_detector_lease(c, batch, detector)
  if held ~= 'held' or holder ~= id then
    return
  end
  if is_undelivered(c, id, token) then
    how = 'free'
  end
  redis.call('DEL', c.P .. 'wake:' .. id)
  end_lease(c, batch, detector, token, id, class, state)
  return requeue_or_fail(c, batch, detector, id, how, error_json, false)
end

local function remove_worker(c, id, how, code, message)
  local P, worker = c.P, read_worker(c, id)
  redis.call('ZREM', P .. 'workers', id)
  clear_timer(c, 'W' .. id)
  if not worker then
    return
  end
  unpark(c, worker)
  unpin(c, worker)
  for _, job in ipairs(worker.jobs) do
    revoke_lease(c, id, job, how, how == 'free' and 'released' or 'expired', encode_error(code, message, id))
  end
  for _, pool in ipairs(worker.pools) do
    release_own_jobs(c, id, pool)
    redis.call('ZREM', P .. 'stealable:' .. pool, id)
    redis.call('ZREM', P .. 'preempting:' .. pool, id)
  end
  redis.call('DEL', P .. 'worker:' .. id, P .. 'wake:' .. id, P .. 'orders:' .. id)
  emit(c, 'worker_left', nil, nil, cjson.encode({worker = id, code = code, reason = message}))
  serve(c, worker)
end

-- The message about the jobs that a worker holds, if any; they are of one batch.
local function encode_held_jobs(c, worker)
  local P, batch, class, since, jobs, entries = c.P, nil, nil, nil, {}, {}
  for _, job in ipairs(worker.jobs) do
    local of, detector = split_job(job)
    local token, holder, its_class, its_since, state = read_detector_lease(c, of, detector)
    if state == 'held' and holder == worker.id and (not batch or of == batch) then
      batch, class, since = of, its_class, its_since
      jobs[#jobs + 1] = job
      entries[#entries + 1] = {tonumber(detector), redis.call('HGET', P .. 'raws:' .. of, detector) or '',
        tonumber(redis.call('HGET', P .. 'attempts:' .. of, detector)), token}
    end
  end
  if not batch then
    return nil
  end
  local f = read_job_fields(c, batch)
  set_job_timers(c, 'L', jobs, c.now + lease_time(c, worker.lease_ms))
  return encode_jobs(c, batch, entries, class, real_lease_ms(c, worker.lease_ms), tonumber(since), f)
end

-- Record that a worker is alive. Heartbeats are not enough: a worker that finishes a job within each third of a lease,
-- and gets the next one with the reply, sends none.
local function record_heartbeat(c, id)
  if redis.call('EXISTS', c.P .. 'worker:' .. id) == 1 then
    redis.call('HSET', c.P .. 'worker:' .. id, 'seen_ms', c.now)
    redis.call('ZADD', c.P .. 'workers', 'XX', c.now, id)
  end
end

-- heartbeat: ARGV worker, then job and token of each of its jobs. Returns preempt, mode, the length of its leases in
-- real time (ms), and the jobs it has lost.
register_freeing('rapid_v1_heartbeat', function(keys, args)
  local c, id = context(keys), args[1]
  local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'lease_ms', 'preempt', 'rest_until')
  record_heartbeat(c, id)
  local answer = {(f[2] and f[2] ~= '') and 1 or 0, c.mode, f[1] and real_lease_ms(c, f[1]) or 0}
  for i = 2, #args, 2 do
    -- Renew only the jobs that the worker names: the lease of a job whose message it never received must expire.
    local batch, detector = split_job(args[i])
    local token, holder, _, since, state = read_detector_lease(c, batch, detector)
    if f[1] and state == 'held' and holder == id and token == args[i + 1] then
      redis.call('ZADD', c.P .. 'timers', c.now + lease_time(c, f[1]), 'L' .. args[i])
      if i == 2 and not f[3] then
        check_pace(c, id, batch, c.now - since) -- so that its other jobs do not wait for one that hangs
      end
    else
      answer[#answer + 1] = args[i]
    end
  end
  return answer
end)

-- Check a job's token. If it is valid, returns batch, detector, worker, class and since. If the call repeats one whose
-- reply was lost, returns nil and the worker. Otherwise the lease was lost, and it returns nil and nil.
local function check_lease_token(c, job, given, state)
  local batch, detector = split_job(job)
  local token, id, class, since, held = read_detector_lease(c, batch, detector)
  if token == given and held == 'held' then
    record_heartbeat(c, id)
    return batch, detector, id, class, since
  end
  if token == given and held == state then
    return nil, id
  end
  count(c, 'refused')
  return nil, nil
end

-- Next jobs for a worker that has just ended some; '' if there are none.
local function next_jobs(c, worker, limit)
  return worker and limit > 0 and (encode_held_jobs(c, worker) or lease_next_jobs(c, worker, limit)) or ''
end

-- The running mean of the time for a job of a pipeline predicts when an exposure will be done.
local function update_mean_duration(c, pipeline, duration_ms)
  local mean_ms = tonumber(redis.call('HGET', c.P .. 'costs', pipeline) or '') or duration_ms
  redis.call('HSET', c.P .. 'costs', pipeline, string.format('%.3f', mean_ms + NEWEST_JOB_WEIGHT * (duration_ms - mean_ms)))
end

-- Record the results of jobs of one batch. results has lists of detectors, tokens and metrics, and held_ms, the time for
-- which the jobs were leased together. Returns the worker.
local function finish(c, batch, results, id, class, stays_busy)
  local P, detectors = c.P, results.detectors
  local worker = end_leases(c, batch, detectors, results.tokens, id, class, 'done', stays_busy)
  local metrics = {}
  for i, detector in ipairs(detectors) do
    metrics[2 * i - 1], metrics[2 * i] = detector, results.metrics[i]
  end
  emit_all(c, 'job_finished', batch, detectors, results.metrics)
  call_many('SADD', P .. 'finished:' .. batch, detectors)
  if is_among_newest(c, batch) then
    call_many('HSET', P .. 'metrics:' .. batch, metrics)
  end
  local settled = 0
  for from = 1, #detectors, 1000 do
    settled = settled + redis.call('SREM', P .. 'unsettled:' .. batch, unpack(detectors, from, math.min(from + 999, #detectors)))
  end
  if settled < #detectors then
    call_many('HDEL', P .. 'reasons:' .. batch, detectors)
  end
  count(c, 'finished', #detectors)

  local each_ms = results.held_ms / #detectors
  local is_slow = check_pace(c, id, batch, each_ms)
  if not is_slow then
    update_mean_duration(c, find_pipeline(batch), each_ms)
  end
  if worker then
    worker.rest_until = redis.call('HGET', P .. 'worker:' .. id, 'rest_until') or nil -- It may just have stepped back.
    record_success(c, worker, batch, detectors, each_ms, is_slow)
    for _, pool in ipairs(worker.pools) do
      note_finished_job(c, pool) -- The jobs of its other pools only wait for their turn.
    end
  end
  for _, detector in ipairs(detectors) do
    if redis.call('HEXISTS', P .. 'attempts:' .. batch, 'failed:' .. detector) == 1 then
      blame_earlier_workers(c, batch, detector, id)
    end
  end
  reschedule_after_result(c, batch)
  return worker
end

-- complete: ARGV maximum number of next jobs, then job, token, metrics (JSON) of each finished job. Returns the message
-- with the worker's next jobs or '', and the jobs that were refused because their leases were lost.
register_freeing('rapid_v1_complete', function(keys, args)
  local c, limit, last_id = context(keys), tonumber(args[1]), nil
  local batches, detectors, order, answer = {}, {}, {}, {''}
  for i = 2, #args, 3 do
    local batch, detector = split_job(args[i])
    if not batches[batch] then
      batches[batch], detectors[batch] = {}, {}
      order[#order + 1] = batch
    end
    table.insert(batches[batch], i)
    table.insert(detectors[batch], detector)
  end
  local groups, worker = {}, nil
  for _, batch in ipairs(order) do
    local leases = query_many('HMGET', c.P .. 'leases:' .. batch, detectors[batch])
    for n, i in ipairs(batches[batch]) do
      local token, id, class, since, state = read_lease(leases[n])
      if token == args[i + 1] and state == 'held' then
        local group = groups[batch .. ' ' .. id]
        if not group then
          group = {batch = batch, id = id, class = class, detectors = {}, tokens = {}, metrics = {}, held_ms = c.now - since}
          groups[batch .. ' ' .. id] = group
          groups[#groups + 1] = group
        end
        table.insert(group.detectors, detectors[batch][n])
        table.insert(group.tokens, token)
        table.insert(group.metrics, args[i + 2])
      elseif token == args[i + 1] and state == 'done' then
        last_id = id -- a repeated call: the first reply was lost
      else
        count(c, 'refused')
        answer[#answer + 1] = args[i]
      end
    end
  end
  for _, group in ipairs(groups) do
    record_heartbeat(c, group.id)
    worker = finish(c, group.batch, group, group.id, group.class, limit > 0)
  end
  if not worker and last_id then
    worker = read_worker(c, last_id)
  end
  answer[1] = next_jobs(c, worker, limit)
  if #groups > 0 and limit > 0 and answer[1] == '' and worker and #worker.jobs == 0 then
    redis.call('HSET', c.P .. 'worker:' .. worker.id, 'jobs', '', 'state', 'idle', 'class', '')
  end
  return answer
end)

local RETRIES = {never = 'last', wait = 'away'}

-- fail: ARGV job, token, error (JSON), retry (later, never, ignore, wait)
register_freeing('rapid_v1_fail', function(keys, args)
  local c = context(keys)
  local batch, detector, id, class = check_lease_token(c, args[1], args[2], 'failed')
  if not batch then
    return detector and 'repeated' or refused('lease_lost', args[1])
  end
  end_lease(c, batch, detector, args[2], id, class, 'failed')
  count(c, 'failed')
  if args[4] == 'ignore' then
    forget_failures(c, batch, detector)
    settle(c, batch, detector, 'excluded', tostring(cjson.decode(args[3]).message or 'nothing to do'))
    reschedule_after_result(c, batch)
    return 'settled'
  end
  local outcome = requeue_or_fail(c, batch, detector, id, RETRIES[args[4]] or 'counted', args[3], true)
  if c.touched then
    serve_common_queue(c, c.touched)
  end
  return outcome
end)

-- release: ARGV job, token, count_attempt (1 or 0), reason, claim_next (1 or 0). The worker takes its next job before
-- the released one is offered to others.
register_freeing('rapid_v1_release', function(keys, args)
  local c = context(keys)
  local batch, detector, id, class = check_lease_token(c, args[1], args[2], 'released')
  if not batch then
    if not detector then
      return refused('lease_lost', args[1])
    end
    return {'repeated', next_jobs(c, read_worker(c, detector), tonumber(args[5]))}
  end
  local worker = end_lease(c, batch, detector, args[2], id, class, 'released')
  count(c, 'released')
  local error_json = encode_error('released', args[4], id)
  local outcome = requeue_or_fail(c, batch, detector, id, args[3] == '1' and 'counted' or 'free', error_json, false)
  local message = next_jobs(c, worker, tonumber(args[5]))
  if c.touched then
    serve_common_queue(c, c.touched)
  end
  return {outcome, message}
end)

-- leave: ARGV worker, id of its process (boot). A worker reports that it stops, so that its jobs are returned at once.
register_freeing('rapid_v1_leave', function(keys, args)
  local c = context(keys)
  local boot = redis.call('HGET', c.P .. 'worker:' .. args[1], 'boot')
  if boot ~= args[2] then
    return 0
  end
  remove_worker(c, args[1], 'free', 'released', 'worker ' .. args[1] .. ' stopped')
  return 1
end)
