-- Queues and the assignment of jobs to workers. See 00_base.lua for the terms. -------

local function newest_order(c, pool)
  if not c.newest[pool] then
    local order, until_ms = string.match(c.control['newest:' .. pool] or '', '^(%d+)|(%d+)$')
    c.newest[pool] = order and c.now < tonumber(until_ms) and tonumber(order) or 0
  end
  return c.newest[pool]
end

local function is_current(c, pool, score)
  return score % 2 == 1 and (score - 1) / 2 >= newest_order(c, pool)
end

-- The minimum score of a current job, as a bound for ZCOUNT.
local function min_current_score(c, pool)
  return newest_order(c, pool) * 2 + 1
end

-- Remove a job from its queue. owner is the worker in whose own queue the job is, if the caller knows it.
local function unqueue(c, job, pool, detector, owner)
  local P = c.P
  local removed = owner and redis.call('ZREM', P .. 'held:' .. pool, job) or 0
  if removed == 0 then
    removed = redis.call('ZREM', P .. 'queue:' .. pool, job)
  end
  if removed == 0 and not owner then
    removed = redis.call('ZREM', P .. 'held:' .. pool, job)
    if removed == 0 then
      removed = redis.call('ZREM', P .. 'pinned:' .. pool .. ':' .. detector, job)
    end
  end
  if removed == 1 then
    owner = owner or redis.call('HGET', P .. 'owners:' .. pool, job)
    if owner then
      redis.call('HDEL', P .. 'owners:' .. pool, job)
      redis.call('ZREM', P .. 'own:' .. pool .. ':' .. owner, job)
    end
  end
  return removed
end

-- Remove several jobs from the queue in which lease_next_jobs() found them.
local function unqueue_all(c, jobs, found)
  local P, pool = c.P, found.pool
  if found.place == 'pinned' then
    call_many('ZREM', found.key, jobs)
    return
  end
  if found.place == 'own' then
    local held = redis.call('ZREM', P .. 'held:' .. pool, unpack(jobs))
    if held < #jobs then
      redis.call('ZREM', P .. 'queue:' .. pool, unpack(jobs))
    end
    redis.call('ZREM', found.key, unpack(jobs))
    redis.call('HDEL', P .. 'owners:' .. pool, unpack(jobs))
    return
  end
  redis.call('ZREM', found.key, unpack(jobs))
  local owners = redis.call('HMGET', P .. 'owners:' .. pool, unpack(jobs))
  for i, job in ipairs(jobs) do
    if owners[i] then
      redis.call('HDEL', P .. 'owners:' .. pool, job)
      redis.call('ZREM', P .. 'own:' .. pool .. ':' .. owners[i], job)
    end
  end
end

-- Split a space-separated list of ids.
local function split_ids(text)
  local list = {}
  for word in string.gmatch(text or '', '%S+') do
    list[#list + 1] = word
  end
  return list
end

local function read_worker(c, id)
  local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'pools', 'pinned', 'lease_ms', 'jobs', 'preempt', 'preempt_pool', 'limit')
  if not f[1] then
    return nil
  end
  local worker = {id = id, pools = {}, lease_ms = tonumber(f[3]), jobs = split_ids(f[4]), preempt = f[5] or '', preempt_pool = f[6],
    limit = tonumber(f[7] or '') or 1}
  for pool in string.gmatch(f[1], '[^,]+') do
    worker.pools[#worker.pools + 1] = pool
  end
  if f[2] and f[2] ~= '' then
    worker.pinned = {}
    for detector in string.gmatch(f[2], '[^,]+') do
      worker.pinned[#worker.pinned + 1] = detector
    end
  end
  return worker
end

local function unpark(c, worker)
  for _, pool in ipairs(worker.pools) do
    redis.call('ZREM', c.P .. 'parked:' .. pool, worker.id)
  end
end

-- The fields of a batch that encode_jobs needs.
local function read_job_fields(c, batch)
  return redis.call('HMGET', c.P .. 'batch:' .. batch, 'spec', 'posted_ms')
end

-- Encode the message that gives a worker jobs of one batch. Each entry is: detector, URI of the raw, attempt, token.
local function encode_jobs(c, batch, entries, class, lease_ms, claimed_ms, fields)
  local spec, posted_ms = unpack(fields)
  return cjson.encode({batch = batch, jobs = entries, mode = c.mode, priority = class, lease_ms = lease_ms, posted_ms = tonumber(posted_ms),
    claimed_ms = claimed_ms}) .. '\n' .. spec
end

-- Lease jobs of one batch to a worker. Returns the message for it: the jobs as JSON, a newline, and the batch's spec.
local function lease(c, jobs, worker, pool, score, is_own)
  local P, detectors = c.P, {}
  local batch = split_job(jobs[1])
  for i, job in ipairs(jobs) do
    local _, detector = split_job(job)
    detectors[i] = detector
  end
  local f = c.batches[batch]
  if not f then
    f = read_job_fields(c, batch)
    c.batches[batch] = f
  end
  local raws = query_many('HMGET', P .. 'raws:' .. batch, detectors)
  local before = query_many('HMGET', P .. 'attempts:' .. batch, detectors)
  local tokens = next_tokens(c, #jobs)
  local class = is_current(c, pool, score) and 'current' or 'backlog'
  local entries, attempts, leases, affinity = {}, {}, {}, {}
  local rest = '|' .. worker.id .. '|' .. class .. '|' .. string.format('%.0f', c.now) .. '|held'
  local event_data, event_prefix = {}, string.format('{"worker":"%s","priority":"%s","queue_ms":%.0f,"attempt":', worker.id, class, c.now - f[2])
  for i, detector in ipairs(detectors) do
    local attempt = (tonumber(before[i] or '') or 0) + 1
    entries[i] = {tonumber(detector), raws[i] or '', attempt, tokens[i]}
    attempts[2 * i - 1], attempts[2 * i] = detector, attempt
    leases[2 * i - 1], leases[2 * i] = detector, tokens[i] .. rest
    affinity[2 * i - 1], affinity[2 * i] = detector, worker.id
    event_data[i] = event_prefix .. attempt .. ',"raw_uri":' .. cjson.encode(raws[i] or '') .. '}'
  end
  emit_all(c, 'job_started', batch, detectors, event_data)
  call_many('HSET', P .. 'attempts:' .. batch, attempts)
  call_many('HSET', P .. 'leases:' .. batch, leases)
  set_job_timers(c, 'L', jobs, c.now + lease_time(c, worker.lease_ms))
  redis.call('HSET', P .. 'worker:' .. worker.id, 'jobs', table.concat(jobs, ' '), 'state', 'busy', 'class', class)
  if not is_own then
    call_many('HSET', P .. 'affinity:' .. pool, affinity)
  end
  if class == 'backlog' and not worker.pinned then
    for _, name in ipairs(worker.pools) do
      redis.call('ZADD', P .. 'stealable:' .. name, c.now, worker.id)
    end
  end
  return encode_jobs(c, batch, entries, class, real_lease_ms(c, worker.lease_ms), c.now, f)
end

local function send_to_worker(c, id, message)
  local key = c.P .. 'wake:' .. id
  redis.call('RPUSH', key, message)
  redis.call('PEXPIRE', key, WAKE_TTL_MS)
end

-- Lease jobs of one batch to a waiting worker.
local function lease_to_parked_worker(c, jobs, worker, pool, score, is_own)
  unpark(c, worker)
  send_to_worker(c, worker.id, lease(c, jobs, worker, pool, score, is_own))
end

-- Ask a worker to give up its backlog job. Returns whether it was asked.
local function order_preempt(c, id, pool)
  local P = c.P
  local f = redis.call('HMGET', P .. 'worker:' .. id, 'jobs', 'class', 'preempt', 'pools')
  if not f[1] or f[1] == '' or f[2] ~= 'backlog' or (f[3] and f[3] ~= '') then
    return false
  end
  local batch, detector = split_job(f[1])
  local token = string.match(redis.call('HGET', P .. 'leases:' .. batch, detector) or '', '^(%d+)|')
  if not token then
    return false
  end
  redis.call('RPUSH', P .. 'orders:' .. id, cjson.encode({order = 'preempt', job_id = f[1], token = token}))
  redis.call('PEXPIRE', P .. 'orders:' .. id, WAKE_TTL_MS)
  redis.call('HSET', P .. 'worker:' .. id, 'preempt', token, 'preempt_pool', pool)
  redis.call('ZADD', P .. 'preempting:' .. pool, c.now, id)
  for name in string.gmatch(f[4], '[^,]+') do
    redis.call('ZREM', P .. 'stealable:' .. name, id)
  end
  count(c, 'preemptions')
  return true
end

-- The workers of a pool that are pinned to a detector (they process only certain detectors), as a comma-separated list.
local function pinned_to(c, pool, detector)
  local pins = c.pools[pool]
  if not pins then
    pins = {}
    local flat = redis.call('HGETALL', c.P .. 'pins:' .. pool)
    for i = 1, #flat, 2 do
      pins[flat[i]] = flat[i + 1]
    end
    c.pools[pool] = pins
  end
  return pins[detector]
end

local function append_pair(list, first, second)
  list[#list + 1] = first
  list[#list + 1] = second
end

-- What the jobs with a score may do in the present worker mode.
local function describe_priority(c, pool, score)
  local current = is_current(c, pool, score)
  return {score = score, is_current = current, may_start = current or c.mode ~= 'waiting',
    may_preempt = current and c.mode == 'preempting'}
end

-- A job's owner is the worker that processed its detector last, and has the calibrations in memory. Returns false for one
-- that is gone. limit is the number of jobs that it waits for.
local function read_owner(c, pool, id)
  if not redis.call('ZSCORE', c.P .. 'workers', id) then
    return false
  end
  local limit = 0
  if redis.call('ZSCORE', c.P .. 'parked:' .. pool, id) then
    limit = math.min(tonumber(redis.call('HGET', c.P .. 'worker:' .. id, 'limit') or '1'), JOBS_PER_CLAIM)
  end
  return {limit = limit, starting = {}, reserved = {}}
end

-- Whether an owner starts a job at once. It takes one job of the backlog, or several current ones with the same score.
local function can_start(owner, priority)
  if not priority.may_start or #owner.starting >= owner.limit then
    return false
  end
  return #owner.starting == 0 or (priority.is_current and owner.score == priority.score)
end

-- Choose the placement of each job, without writing anything. Returns the pinned jobs, the owners by id with their jobs,
-- and the entries for the common queue.
local function place_jobs(c, batch, detectors, pool, score, score_of_detector)
  local pinned, owners, pooled, priorities = {}, {}, {}, {}
  local affinity = query_many('HMGET', c.P .. 'affinity:' .. pool, detectors)
  local has_pins = redis.call('EXISTS', c.P .. 'pins:' .. pool) == 1

  for i, detector in ipairs(detectors) do
    local job = make_job_id(batch, detector)
    local job_score = score_of_detector[detector] or score
    local priority = priorities[job_score] or describe_priority(c, pool, job_score)
    priorities[job_score] = priority

    local pins = has_pins and pinned_to(c, pool, detector)
    local owner_id = affinity[i]
    if owner_id and owners[owner_id] == nil then
      owners[owner_id] = read_owner(c, pool, owner_id)
    end
    local owner = owners[owner_id]

    if pins then
      table.insert(pinned, {id = job, detector = detector, priority = priority, pins = pins})
    elseif not owner then
      append_pair(pooled, job_score, job)
    elseif can_start(owner, priority) then
      table.insert(owner.starting, job)
      owner.score = job_score
    else
      append_pair(owner.reserved, job_score, job)
      owner.is_preempted = owner.is_preempted or priority.may_preempt
    end
  end
  return pinned, owners, pooled
end

-- Give a job to a waiting worker that is pinned to its detector, or else queue it for them. Returns whether it started.
local function assign_pinned_job(c, pool, job)
  local priority = job.priority
  for id in string.gmatch(job.pins, '[^,]+') do
    if priority.may_start and redis.call('HGET', c.P .. 'worker:' .. id, 'state') == 'parked' then
      lease_to_parked_worker(c, {job.id}, read_worker(c, id), pool, priority.score)
      return true
    end
  end

  redis.call('ZADD', c.P .. 'pinned:' .. pool .. ':' .. job.detector, priority.score, job.id)
  for id in string.gmatch(job.pins, '[^,]+') do
    if priority.may_preempt and order_preempt(c, id, pool) then
      break
    end
  end
  return false
end

-- Queue the jobs of busy owners. Other workers may take them after grace_ms.
local function reserve_jobs(c, batch, pool, owners, grace_ms)
  local entries, owner_of_job = {}, {}
  for id, owner in pairs(owners) do
    local reserved = owner and owner.reserved or {}
    call_many('ZADD', c.P .. 'own:' .. pool .. ':' .. id, reserved)
    for i = 1, #reserved, 2 do
      append_pair(entries, reserved[i], reserved[i + 1])
      append_pair(owner_of_job, reserved[i + 1], id)
    end
    if grace_ms > 0 and owner and owner.is_preempted then
      order_preempt(c, id, pool)
    end
  end
  call_many('HSET', c.P .. 'owners:' .. pool, owner_of_job)

  if grace_ms <= 0 then
    return call_many('ZADD', c.P .. 'queue:' .. pool, entries)
  end
  call_many('ZADD', c.P .. 'held:' .. pool, entries)
  if #entries > 0 and not redis.call('ZSCORE', c.P .. 'timers', 'H' .. batch) then
    set_timer(c, 'H' .. batch, c.now + grace_ms)
  end
end

-- Distribute a batch's jobs: to their pinned workers, to their owners, or to the common queue, which serve_common_queue()
-- serves. score_of_detector overrides the batch's score for single detectors, and may be nil. Returns the number of
-- started jobs.
local function distribute_jobs(c, batch, detectors, pool, score, grace_ms, score_of_detector)
  local pinned, owners, pooled = place_jobs(c, batch, detectors, pool, score, score_of_detector or {})

  call_many('ZADD', c.P .. 'queue:' .. pool, pooled)
  reserve_jobs(c, batch, pool, owners, grace_ms)

  local started = 0
  for id, owner in pairs(owners) do
    if owner and #owner.starting > 0 then
      lease_to_parked_worker(c, owner.starting, read_worker(c, id), pool, owner.score, true)
      started = started + #owner.starting
    end
  end
  for _, job in ipairs(pinned) do
    if assign_pinned_job(c, pool, job) then
      started = started + 1
    end
  end
  return started
end

-- Give jobs of the common queue to waiting workers. In the preempting mode, also ask busy workers to give up backlog
-- jobs. Returns the number of started jobs.
local function serve_common_queue(c, pool)
  local P, started = c.P, 0
  local queue, parked = P .. 'queue:' .. pool, P .. 'parked:' .. pool
  while true do
    local top = redis.call('ZREVRANGE', queue, 0, 0, 'WITHSCORES')
    if not top[1] then
      return started
    end
    if c.mode == 'waiting' and not is_current(c, pool, tonumber(top[2])) then
      return started
    end
    local id = redis.call('ZRANGE', parked, 0, 0)[1]
    if not id then
      break
    end
    local worker = read_worker(c, id)
    if worker then
      local _, detector = split_job(top[1])
      unqueue(c, top[1], pool, detector)
      lease_to_parked_worker(c, {top[1]}, worker, pool, tonumber(top[2]))
      started = started + 1
    else
      redis.call('ZREM', parked, id)
    end
  end
  if c.mode == 'preempting' then
    local wanted = redis.call('ZCOUNT', queue, min_current_score(c, pool), '+inf') - redis.call('ZCARD', P .. 'preempting:' .. pool)
    while wanted > 0 do
      -- Preempt the job that began last, because it loses the least work.
      local id = redis.call('ZREVRANGE', P .. 'stealable:' .. pool, 0, 0)[1]
      if not id then
        break
      end
      redis.call('ZREM', P .. 'stealable:' .. pool, id)
      if order_preempt(c, id, pool) then
        wanted = wanted - 1
      end
    end
  end
  return started
end

-- Whether one job goes before another. Processing an image takes a second or two. Building a master calibration takes ten
-- times as long, cannot be interrupted, and may need that image. So the images of the same night go before a build,
-- except for detectors that were deferred to the backlog.
local function goes_before(one, other)
  if (one.pool == BUILD_POOL) ~= (other.pool == BUILD_POOL) then
    local image = one.pool == BUILD_POOL and other or one
    if image.score % 2 == 1 and math.floor(one.score / SCORES_PER_NIGHT) == math.floor(other.score / SCORES_PER_NIGHT) then
      return image == one
    end
  end
  if one.current ~= other.current then
    return one.current
  end
  return one.score > other.score
end

-- Lease the newest job that a worker may take now; nil if there is none. With a limit above one, lease up to that many
-- jobs of the newest exposure from the same queue, for jobs that take less time than a claim. Backlog jobs are leased
-- one by one, so that they can be preempted one by one.
local function lease_next_jobs(c, worker, limit)
  local P, best = c.P, nil
  local waiting = c.mode == 'waiting'
  local function consider(key, pool, place)
    local top = redis.call('ZREVRANGE', key, 0, 0, 'WITHSCORES')
    if top[1] then
      local score = tonumber(top[2])
      local found = {job = top[1], score = score, pool = pool, current = is_current(c, pool, score), key = key, place = place}
      -- With equal scores the worker's own queue, which comes first, wins.
      if (found.current or not waiting) and (not best or goes_before(found, best)) then
        best = found
      end
    end
  end
  for _, pool in ipairs(worker.pools) do
    if worker.pinned then
      for _, detector in ipairs(worker.pinned) do
        consider(P .. 'pinned:' .. pool .. ':' .. detector, pool, 'pinned')
      end
    else
      consider(P .. 'own:' .. pool .. ':' .. worker.id, pool, 'own')
      consider(P .. 'queue:' .. pool, pool, 'queue')
    end
  end
  if not best then
    return nil
  end
  local jobs = {best.job}
  if limit > 1 and best.current then
    if best.place == 'queue' then
      -- Leave a share to the other workers, so that all finish at about the same time.
      limit = math.min(limit, math.ceil(redis.call('ZCARD', best.key) / (2 * redis.call('ZCARD', P .. 'workers'))))
    end
    local batch = split_job(best.job)
    local entries = redis.call('ZREVRANGE', best.key, 1, math.min(limit, JOBS_PER_CLAIM) - 1, 'WITHSCORES')
    for i = 1, limit > 1 and #entries or 0, 2 do
      if tonumber(entries[i + 1]) == best.score and split_job(entries[i]) == batch then
        jobs[#jobs + 1] = entries[i]
      end
    end
  end
  unqueue_all(c, jobs, best)
  return lease(c, jobs, worker, best.pool, best.score, best.place == 'own')
end
