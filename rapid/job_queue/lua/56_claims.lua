-- A worker's claim, and the trials of one that rests. See 00_base.lua and 18_rests.lua for the terms.

local MAX_CREDIBLE_PASSES = 2 -- a worker that passes more trials without finishing a job has a fault that they miss

-- The newest job of a pipeline that a sound peer has finished; nil if there is none.
local function find_trial_job(c, worker, pipeline)
  local newest
  for _, pool in ipairs(worker.pools) do
    for _, peer in ipairs(list_sound_peers(c, worker.id, pool)) do
      local at_ms, duration_ms, job = read_last_success(c, peer, pipeline)
      if job and (not newest or at_ms > newest.at_ms) then
        newest = {at_ms = at_ms, duration_ms = duration_ms, id = job, peer = peer}
      end
    end
  end
  return newest
end

-- The message that gives a suspect its trial, whose token is 0; nil if there is no job for that.
local function encode_trial(c, worker)
  local pipeline = redis.call('HGET', c.P .. 'worker:' .. worker.id, 'pipeline')
  local job = pipeline and find_trial_job(c, worker, pipeline)
  if not job then
    return nil
  end

  local batch, detector = split_job(job.id)
  local raw = redis.call('HGET', c.P .. 'raws:' .. batch, detector)
  if raw then
    redis.call('HSET', c.P .. 'worker:' .. worker.id, 'usual_ms', job.duration_ms)
    return encode_jobs(c, batch, {{tonumber(detector), raw, 1, '0'}}, 'backlog', real_lease_ms(c, worker.lease_ms), c.now,
      read_job_fields(c, batch))
  end
end

-- Begin or end a worker's rest at its claim. Returns the message of a trial, or the time for which it goes on resting
-- (ms), or nil if it may take a job.
local function continue_rest(c, worker, fault)
  if fault ~= '' and not worker.rest_until then
    step_back(c, worker, 0)
  end
  if not worker.rest_until then
    return nil
  end

  if may_rest(c, worker) then
    local wait_ms = fault ~= '' and math.huge or real_ms(c, worker.rest_until - c.now)
    local answer = wait_ms > 0 and wait_ms or encode_trial(c, worker)
    if answer then
      redis.call('HSET', c.P .. 'worker:' .. worker.id, 'state', 'resting', 'jobs', '')
      return answer
    end
  end
  resume(c, worker)
end

-- Whether a peer has succeeded since a worker became a suspect, and not failed since. Otherwise the fault may be common.
local function has_witness(c, worker, pipeline)
  local job = find_trial_job(c, worker, pipeline)
  local suspect_ms = tonumber(redis.call('HGET', c.P .. 'worker:' .. worker.id, 'suspect_ms') or 0)
  return job and job.at_ms >= suspect_ms and redis.call('HEXISTS', c.P .. 'worker:' .. job.peer, 'error') == 0
end

-- end_trial: ARGV worker, error or '', duration (ms), or '' if the job was not fit for a trial. A worker that has passed
-- keeps its strikes for failures until it finishes a real job, because a trial stores nothing.
register_freeing('rapid_v1_end_trial', function(keys, args)
  local c = context(keys)
  local worker, key = read_worker(c, args[1]), c.P .. 'worker:' .. args[1]
  local f = redis.call('HMGET', key, 'pipeline', 'usual_ms', 'error')
  if not worker or not worker.rest_until or not f[1] then
    return 0
  end

  local reason, duration_ms = shorten(args[2]), (tonumber(args[3]) or 0) * c.rate
  if reason == '' and is_much_longer(c, duration_ms, tonumber(f[2])) then
    reason = describe_slowness(duration_ms, tonumber(f[2]))
  end

  if reason ~= '' and has_witness(c, worker, f[1]) then
    add_strike(c, worker.id, f[1], reason, c.server_ms)
  elseif reason ~= '' then
    step_back(c, worker, REST.initial_ms)
  else
    if args[3] ~= '' and redis.call('HINCRBY', key, 'passes', 1) <= MAX_CREDIBLE_PASSES then
      redis.call('HDEL', key, 'odd', 'odd_ms')
    end
    if not f[3] then
      clear_strikes(c, worker.id)
    end
    resume(c, worker)
  end
  return 1
end)

-- claim: ARGV worker, id of its process (boot), pools, pinned detectors, host, lease_ms, maximum number of jobs, and from
-- a worker that checks itself and makes trials, its fault or ''. A worker that claims either has no job, or did not receive
-- the last reply and gets the same jobs again. Another process id means that the worker was restarted. Returns a message
-- with jobs or with a trial, or the time to wait for one before the next claim (ms).
register_freeing('rapid_v1_claim', function(keys, args)
  local c, id = context(keys), args[1]
  local P, key = c.P, keys[1] .. 'worker:' .. args[1]
  local was = redis.call('HMGET', key, 'boot', 'pools', 'pinned')
  local joins = not was[1] or not redis.call('ZSCORE', P .. 'workers', id)
  if was[1] and (was[1] ~= args[2] or was[2] ~= args[3] or was[3] ~= args[4]) then
    remove_worker(c, id, was[1] == args[2] and 'free' or 'counted', 'worker_restarted', 'worker ' .. id .. ' started anew')
    joins = true
  end
  redis.call('HSET', key, 'boot', args[2], 'pools', args[3], 'pinned', args[4], 'host', args[5], 'lease_ms', args[6],
    'limit', args[7], 'seen_ms', c.now)
  if args[8] then
    redis.call('HSET', key, 'fault', args[8])
  end
  redis.call('ZADD', P .. 'workers', c.now, id)
  local worker = read_worker(c, id)
  if joins then
    set_timer(c, 'W' .. id, c.now + MAX_MISSED_LEASES * lease_time(c, args[6]))
    pin(c, worker)
    for _, pool in ipairs(worker.pools) do
      if #list_active_workers(c, pool) == 1 then
        set_mark(c, '_since:' .. pool)
      end
    end
    emit(c, 'worker_joined', nil, nil, cjson.encode({worker = id, host = args[5]}))
  end
  redis.call('DEL', P .. 'wake:' .. id)
  local limit = tonumber(args[7])
  local max_wait_ms = math.max(math.floor(real_lease_ms(c, args[6]) / 2), 1) -- its next claim by then counts as its heartbeat
  local message = encode_held_jobs(c, worker) or continue_rest(c, worker, args[8] or '') or lease_next_jobs(c, worker, limit)
  if type(message) == 'number' then
    return math.min(message, max_wait_ms)
  end
  if not message then
    -- No job: run the due timers, in case no other process does. Unpark the worker first, so that they assign it no job.
    unpark(c, worker)
    redis.call('HSET', key, 'state', 'idle', 'jobs', '')
    run_timers(c)
    message = lease_next_jobs(c, worker, limit)
  end
  if message then
    unpark(c, worker)
    return message
  end
  redis.call('HSET', key, 'state', 'parked')
  if not worker.pinned then
    for _, pool in ipairs(worker.pools) do
      redis.call('ZADD', P .. 'parked:' .. pool, 'NX', c.now, id)
    end
  end
  return max_wait_ms
end)

