-- Queues, and the messages to workers.

local Base = require("base")
local Roster = require("roster")
local Timers = require("timers")

local Queues = {}

function Queues.newest_order(c, pool)
  if not c.newest[pool] then
    local order, until_ms = string.match(c.control["newest:" .. pool] or "", "^(%d+)|(%d+)$")
    c.newest[pool] = order and c.now < tonumber(until_ms) and tonumber(order) or 0
  end
  return c.newest[pool]
end

function Queues.is_current(c, pool, score)
  return score % 2 == 1 and (score - 1) / 2 >= Queues.newest_order(c, pool)
end

-- The minimum score of a current job, as a bound for ZCOUNT.
function Queues.min_current_score(c, pool)
  return Queues.newest_order(c, pool) * 2 + 1
end

-- Remove a job from its queue, and return 1 if it was in one.
function Queues.unqueue(c, job, pool, detector)
  local P = c.P
  if redis.call("ZREM", P .. "queue:" .. pool, job) == 0 and redis.call("ZREM", P .. "held:" .. pool, job) == 0 then
    return redis.call("ZREM", P .. "pinned:" .. pool .. ":" .. detector, job)
      + redis.call("ZREM", P .. "queue:" .. pool .. ":handover", job)
      + redis.call("ZREM", P .. "queue:" .. pool .. ":doubted", job)
  end
  local owner = redis.call("HGET", P .. "owners:" .. pool, job)
  if owner then
    redis.call("HDEL", P .. "owners:" .. pool, job)
    redis.call("ZREM", P .. "own:" .. pool .. ":" .. owner, job)
  end
  return 1
end

-- Remove several jobs from the queue in which lease_next_jobs() found them.
function Queues.unqueue_all(c, jobs, found)
  local P, pool = c.P, found.pool
  if found.place == "pinned" or found.place == "handover" then
    Base.call_many("ZREM", found.key, jobs)
    return
  end
  if found.place == "own" then
    local held = redis.call("ZREM", P .. "held:" .. pool, unpack(jobs))
    if held < #jobs then
      redis.call("ZREM", P .. "queue:" .. pool, unpack(jobs))
    end
    redis.call("ZREM", found.key, unpack(jobs))
    redis.call("HDEL", P .. "owners:" .. pool, unpack(jobs))
    return
  end
  redis.call("ZREM", found.key, unpack(jobs))
  local owners = redis.call("HMGET", P .. "owners:" .. pool, unpack(jobs))
  for i, job in ipairs(jobs) do
    if owners[i] then
      redis.call("HDEL", P .. "owners:" .. pool, job)
      redis.call("ZREM", P .. "own:" .. pool .. ":" .. owners[i], job)
    end
  end
end

function Queues.read_worker(c, id)
  local worker = Base.read_fields(
    c.P .. "worker:" .. id,
    "pools",
    "pinned",
    "lease_ms",
    "jobs",
    "preempt",
    "preempt_pool",
    "limit",
    "host",
    "is_active",
    "is_resting",
    "admit_ms",
    "error"
  )
  if not worker.pools then
    return nil
  end
  worker.id, worker.pools, worker.jobs = id, Base.split_list(worker.pools), Base.split_ids(worker.jobs)
  worker.pinned = worker.pinned ~= "" and Base.split_list(worker.pinned) or nil
  worker.lease_ms, worker.limit, worker.admit_ms =
    tonumber(worker.lease_ms), tonumber(worker.limit), tonumber(worker.admit_ms or "")
  worker.preempt = worker.preempt or ""
  return worker
end

-- The fields of a batch that encode_jobs needs.
function Queues.read_job_fields(c, batch)
  return Base.read_batch(c, batch, "spec", "posted_ms")
end

-- Encode the message that gives a worker jobs of one batch. Each entry is: detector, URI of the raw, attempt, token.
function Queues.encode_jobs(c, batch, entries, class, lease_ms, claimed_ms, fields)
  return cjson.encode({
    batch = batch,
    jobs = entries,
    mode = c.mode,
    priority = class,
    lease_ms = lease_ms,
    posted_ms = tonumber(fields.posted_ms),
    claimed_ms = claimed_ms,
  }) .. "\n" .. fields.spec
end

-- Lease jobs of one batch to a worker. Returns the message for it: the jobs as JSON, a newline, and the batch's spec.
function Queues.lease(c, jobs, worker, pool, score)
  local P, detectors = c.P, {}
  local batch = Base.split_job(jobs[1])
  for i, job in ipairs(jobs) do
    local _, detector = Base.split_job(job)
    detectors[i] = detector
  end
  local fields = c.batches[batch] or Queues.read_job_fields(c, batch)
  c.batches[batch] = fields
  Roster.enlist(c, worker) -- It may have been silent.
  local raws = Base.query_many("HMGET", P .. "raws:" .. batch, detectors)
  local before = Base.query_many("HMGET", P .. "attempts:" .. batch, detectors)
  local tokens = Base.next_tokens(c, #jobs)
  local class = Queues.is_current(c, pool, score) and "current" or "backlog"
  local entries, attempts, leases = {}, {}, {}
  local rest = "|" .. worker.id .. "|" .. class .. "|" .. string.format("%.0f", c.now) .. "|held"
  local event_data, event_prefix =
    {},
    string.format(
      '{"worker":"%s","priority":"%s","queue_ms":%.0f,"attempt":',
      worker.id,
      class,
      c.now - fields.posted_ms
    )
  for i, detector in ipairs(detectors) do
    local attempt = (tonumber(before[i] or "") or 0) + 1
    entries[i] = { tonumber(detector), raws[i] or "", attempt, tokens[i] }
    attempts[2 * i - 1], attempts[2 * i] = detector, attempt
    leases[2 * i - 1], leases[2 * i] = detector, tokens[i] .. rest
    event_data[i] = event_prefix .. attempt .. ',"raw_uri":' .. cjson.encode(raws[i] or "") .. "}"
  end
  Base.emit_all(c, "job_started", batch, detectors, event_data)
  Base.call_many("HSET", P .. "attempts:" .. batch, attempts)
  Base.call_many("HSET", P .. "leases:" .. batch, leases)
  Timers.set_job_timers(c, "L", jobs, c.now + Base.lease_time(c, worker.lease_ms))
  Base.write_fields(P .. "worker:" .. worker.id, { jobs = table.concat(jobs, " "), state = "busy", class = class })
  if class == "backlog" and not worker.pinned then
    for _, name in ipairs(worker.pools) do
      redis.call("ZADD", P .. "stealable:" .. name, c.now, worker.id)
    end
  end
  return Queues.encode_jobs(c, batch, entries, class, Base.real_lease_ms(c, worker.lease_ms), c.now, fields)
end

function Queues.send_to_worker(c, id, message)
  local key = c.P .. "wake:" .. id
  redis.call("RPUSH", key, message)
  redis.call("PEXPIRE", key, Base.WAKE_TTL_MS)
end

-- Lease jobs of one batch to a waiting worker.
function Queues.lease_to_parked_worker(c, jobs, worker, pool, score)
  Roster.unpark(c, worker)
  Queues.send_to_worker(c, worker.id, Queues.lease(c, jobs, worker, pool, score))
end

-- Ask a worker to give up its backlog job. Returns whether it was asked. Outside the preempting mode, only an afterburner
-- gives way, because it may run for minutes.
function Queues.ask_to_preempt(c, id, pool)
  local P = c.P
  local fields = Base.read_fields(P .. "worker:" .. id, "jobs", "class", "preempt", "pools")
  if not fields.jobs or fields.jobs == "" or fields.class ~= "backlog" or (fields.preempt and fields.preempt ~= "") then
    return false
  end
  local batch, detector = Base.split_job(fields.jobs)
  if c.mode ~= "preempting" and not string.find(batch, Base.AFTERBURNER_PATTERN) then
    return false
  end
  local token = string.match(redis.call("HGET", P .. "leases:" .. batch, detector) or "", "^(%d+)|")
  if not token then
    return false
  end
  redis.call("RPUSH", P .. "orders:" .. id, cjson.encode({ order = "preempt", job_id = fields.jobs, token = token }))
  redis.call("PEXPIRE", P .. "orders:" .. id, Base.WAKE_TTL_MS)
  redis.call("HSET", P .. "worker:" .. id, "preempt", token, "preempt_pool", pool)
  redis.call("ZADD", P .. "preempting:" .. pool, c.now, id)
  for name in string.gmatch(fields.pools, "[^,]+") do
    redis.call("ZREM", P .. "stealable:" .. name, id)
  end
  Base.count(c, "preemptions")
  return true
end

return Queues
