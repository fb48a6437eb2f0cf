-- Leases, which are the workers' temporary claims on jobs. See 00_base.lua for the terms.

-- Returns the token, worker, class, since and state of a lease. since is its start time, or its end time if it has ended.
local function read_lease(entry)
  return string.match(entry or '', '^(%d+)|([^|]*)|(%a+)|(%d+)|(%a+)$')
end

-- Returns the fields of a detector's newest lease, like read_lease.
local function read_detector_lease(c, batch, detector)
  return read_lease(redis.call('HGET', c.P .. 'leases:' .. batch, detector))
end

-- Returns the detectors whose jobs are running, and the time at which the last job has ended; 0 if none has.
local function summarise_leases(c, batch)
  local running, last_ms = {}, tonumber(redis.call('HGET', c.P .. 'batch:' .. batch, 'last_ms') or 0)
  local leases = redis.call('HGETALL', c.P .. 'leases:' .. batch)
  for i = 1, #leases, 2 do
    local since, state = string.match(leases[i + 1], '|(%d+)|(%a+)$')
    if state == 'held' then
      running[#running + 1] = leases[i]
    elseif state == 'done' or state == 'failed' then
      last_ms = math.max(last_ms, tonumber(since))
    end
  end
  return running, last_ms
end

-- End leases of one batch and worker. Each entry records how it ended, to distinguish a repeated call from a late one.
-- Returns the worker, if it is registered. With stays_busy, the caller sets the worker's next state itself.
local function end_leases(c, batch, detectors, tokens, id, class, state, stays_busy)
  local P, leases, timers, ended = c.P, {}, {}, {}
  local rest = '|' .. id .. '|' .. class .. '|' .. string.format('%.0f', c.now) .. '|' .. state
  for i, detector in ipairs(detectors) do
    local job = make_job_id(batch, detector)
    leases[2 * i - 1], leases[2 * i] = detector, tokens[i] .. rest
    timers[i], ended[job] = 'L' .. job, true
  end
  call_many('HSET', P .. 'leases:' .. batch, leases)
  call_many('ZREM', P .. 'timers', timers)
  local worker = read_worker(c, id)
  if not worker then
    return nil
  end
  local left = {}
  for _, job in ipairs(worker.jobs) do
    if not ended[job] then
      left[#left + 1] = job
    end
  end
  if #left == #worker.jobs then
    return worker
  end
  worker.jobs = left
  if #left > 0 then
    redis.call('HSET', P .. 'worker:' .. id, 'jobs', table.concat(left, ' '))
    return worker
  end
  if not stays_busy or worker.preempt ~= '' then
    redis.call('HSET', P .. 'worker:' .. id, 'jobs', '', 'state', 'idle', 'class', '', 'preempt', '')
  end
  if class == 'backlog' then
    for _, pool in ipairs(worker.pools) do
      redis.call('ZREM', P .. 'stealable:' .. pool, id)
    end
  end
  if worker.preempt ~= '' then
    redis.call('ZREM', P .. 'preempting:' .. worker.preempt_pool, id)
    redis.call('DEL', P .. 'orders:' .. id)
  end
  return worker
end

local function end_lease(c, batch, detector, token, id, class, state, stays_busy)
  return end_leases(c, batch, {detector}, {token}, id, class, state, stays_busy)
end

local function make_score(forced, order)
  return forced == '1' and order * 2 or order * 2 + 1
end

-- Record a job or gather that has failed permanently as a dead letter. letter is its id.
local function add_dead_letter(c, letter, batch, detector, error_json, attempts, raw, spec)
  local key = c.P .. 'dead:' .. letter
  redis.call('HSET', key, 'error', error_json, 'attempts', attempts, 'at_ms', c.now, 'raw_uri', raw or '', 'spec', spec or '{}',
    'batch', batch, 'detector', detector or '')
  redis.call('ZADD', c.P .. 'dead', c.now, letter)
  set_timer(c, 'D' .. letter, c.now + DEAD_LETTER_TTL_MS)
  local over = redis.call('ZCARD', c.P .. 'dead') - MAX_DEAD_LETTERS
  local old = over > 0 and redis.call('ZRANGE', c.P .. 'dead', 0, over - 1) or {}
  for _, name in ipairs(old) do
    redis.call('DEL', c.P .. 'dead:' .. name)
    redis.call('ZREM', c.P .. 'dead', name)
    clear_timer(c, 'D' .. name)
  end
  count(c, 'dead_letters')
end

-- End a job without a result, and record it as a dead letter.
local function give_up_job(c, batch, detector, error_json)
  local error_fields, spec = cjson.decode(error_json), read_batch(c, batch, 'spec').spec
  local attempts = redis.call('HGET', c.P .. 'attempts:' .. batch, detector) or 1
  local raw = redis.call('HGET', c.P .. 'raws:' .. batch, detector)

  forget_failures(c, batch, detector)
  add_dead_letter(c, make_job_id(batch, detector), batch, detector, error_json, attempts, raw, spec)
  settle(c, batch, detector, 'failed', tostring(error_fields.message or error_fields.code or 'failed'))
  emit(c, 'job_failed', batch, detector, error_json)
  reschedule_after_result(c, batch)
end

-- Queue a job again. One that has failed avoids those workers. But an outage that several have met is probably
-- everybody's, so every second attempt is then placed as usual, and the work resumes where the calibs are.
local function requeue(c, batch, detector, pool, score, grace_ms)
  local failures = read_failures(c, batch, detector)
  local is_common_outage = failures and #failures.by > 1 and failures.by[1].is_retried
  if failures and not (is_common_outage and failures.n % 2 == 0) then
    redis.call('ZADD', handover_key(c, pool), score, make_job_id(batch, detector))
  else
    distribute_jobs(c, batch, {detector}, pool, score, grace_ms)
  end
  c.touched = pool
end

-- Put a job without a result back into a queue, or, after its last attempt, into the dead letters. how is one of:
-- 'free' (the attempt is not counted), 'counted', 'last' (no further attempt of this worker can help), or 'away' (its raw
-- or another input is unavailable, so it is retried with backoff until it is too old for the backlog). Whatever the
-- failure, a second worker tries the job at once. id is that of the job's worker.
local function requeue_or_fail(c, batch, detector, id, how, error_json, delayed)
  local P, job = c.P, make_job_id(batch, detector)
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'max_attempts', 'pool', 'forced', 'order', 'grace_ms', 'backoff_ms')
  if not f[1] then
    return 'gone'
  end
  local attempts = tonumber(redis.call('HGET', P .. 'attempts:' .. batch, detector) or '1')
  if how == 'free' or how == 'away' then
    attempts = redis.call('HINCRBY', P .. 'attempts:' .. batch, detector, -1)
  end
  if redis.call('SISMEMBER', P .. 'unsettled:' .. batch, detector) == 0 then
    -- The detector was excluded or deferred meanwhile. A deferred job stays in the backlog; an excluded one has ended.
    local reason = redis.call('HGET', P .. 'reasons:' .. batch, detector) or ''
    if string.sub(reason, 1, 10) ~= 'superseded' then
      return 'settled'
    end
    f[3] = '1'
  end
  if how ~= 'free' and needs_second_worker(c, f[2], record_failure(c, batch, detector, id, error_json)) then
    how, delayed = 'free', false
  end
  if how == 'last' or (how == 'counted' and attempts >= tonumber(f[1])) then
    give_up_job(c, batch, detector, error_json)
    if f[3] ~= '1' and f[2] ~= BUILD_POOL then
      note_given_up_job(c, f[2], f[4])
    end
    return 'dead'
  end
  emit(c, 'job_returned', batch, detector, error_json)
  if how == 'away' then
    local n = redis.call('HINCRBY', P .. 'attempts:' .. batch, 'away:' .. detector, 1)
    -- Add jitter by detector, so that a file server that has just come back is not flooded.
    local pause_ms = math.min(INITIAL_BACKOFF_MS * 2 ^ math.min(n - 1, 10), MAX_BACKOFF_MS)
    set_timer(c, 'R' .. job, math.floor(c.now + pause_ms * (0.8 + detector % 9 * 0.05)))
    return 'queued'
  end
  if delayed and tonumber(f[6]) > 0 then
    set_timer(c, 'R' .. job, c.now + f[6] * attempts * attempts)
  else
    requeue(c, batch, detector, f[2], make_score(f[3], f[4]), 0)
  end
  return 'queued'
end
