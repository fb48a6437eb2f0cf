-- Queues, and the messages to workers. See 00_base.lua for the terms.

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
        + redis.call('ZREM', P .. 'queue:' .. pool .. ':handover', job)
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
  if found.place == 'pinned' or found.place == 'handover' then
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
  local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'pools', 'pinned', 'lease_ms', 'jobs', 'preempt', 'preempt_pool', 'limit',
    'host', 'rest_until')
  if not f[1] then
    return nil
  end
  local worker = {id = id, pools = {}, lease_ms = tonumber(f[3]), jobs = split_ids(f[4]), preempt = f[5] or '', preempt_pool = f[6],
    limit = tonumber(f[7] or '') or 1, host = f[8], rest_until = tonumber(f[9] or '')}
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
local function lease(c, jobs, worker, pool, score)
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
  local entries, attempts, leases = {}, {}, {}
  local rest = '|' .. worker.id .. '|' .. class .. '|' .. string.format('%.0f', c.now) .. '|held'
  local event_data, event_prefix = {}, string.format('{"worker":"%s","priority":"%s","queue_ms":%.0f,"attempt":', worker.id, class, c.now - f[2])
  for i, detector in ipairs(detectors) do
    local attempt = (tonumber(before[i] or '') or 0) + 1
    entries[i] = {tonumber(detector), raws[i] or '', attempt, tokens[i]}
    attempts[2 * i - 1], attempts[2 * i] = detector, attempt
    leases[2 * i - 1], leases[2 * i] = detector, tokens[i] .. rest
    event_data[i] = event_prefix .. attempt .. ',"raw_uri":' .. cjson.encode(raws[i] or '') .. '}'
  end
  emit_all(c, 'job_started', batch, detectors, event_data)
  call_many('HSET', P .. 'attempts:' .. batch, attempts)
  call_many('HSET', P .. 'leases:' .. batch, leases)
  set_job_timers(c, 'L', jobs, c.now + lease_time(c, worker.lease_ms))
  redis.call('HSET', P .. 'worker:' .. worker.id, 'jobs', table.concat(jobs, ' '), 'state', 'busy', 'class', class)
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
local function lease_to_parked_worker(c, jobs, worker, pool, score)
  unpark(c, worker)
  send_to_worker(c, worker.id, lease(c, jobs, worker, pool, score))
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
