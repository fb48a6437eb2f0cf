-- Carry out the leading head's rulings on workers; rapid/coordination/health/worker_judge.py makes them.
--
-- A worker that rests takes no job, and gives up its pins and its affinity. It may be given a trial, in which it repeats
-- a finished job without a lease or a stored result. Its fields for this are is_resting, trial (the id of that job),
-- is_on_trial (it has received that job), and admit_ms (the server's time until which a new worker awaits a ruling).

local Base = require("base")
local Handover = require("handover")
local Pins = require("pins")
local Queues = require("queues")
local Register = require("register")
local Roster = require("roster")

local Rests = {}

local function drop_affinity(c, id, pool)
  for detector, owner in pairs(Base.read_hash(c.P .. "affinity:" .. pool)) do
    if owner == id then
      redis.call("HDEL", c.P .. "affinity:" .. pool, detector)
    end
  end
end

-- Let a worker take no further job. It finishes those that it has.
function Rests.begin_rest(c, worker)
  local key = c.P .. "worker:" .. worker.id
  worker.is_resting = true
  redis.call("HSET", key, "is_resting", 1)
  Roster.delist(c, worker)
  Roster.unpark(c, worker)
  Pins.unpin(c, worker, true)
  for _, pool in ipairs(worker.pools) do
    Pins.release_own_jobs(c, worker.id, pool)
    drop_affinity(c, worker.id, pool)
  end
  if #worker.jobs == 0 then
    redis.call("HSET", key, "state", "resting")
  end
  Pins.serve(c, worker)
end

-- Let a new or a resting worker take jobs.
function Rests.admit(c, worker)
  worker.is_resting, worker.admit_ms = false, nil
  redis.call("HDEL", c.P .. "worker:" .. worker.id, "is_resting", "admit_ms", "trial", "is_on_trial")
  Roster.enlist(c, worker)
  Pins.pin(c, worker)
end

-- Store the outcome of a worker's trial, if it has begun one. A trial has the duration '' if it has proved nothing.
function Rests.end_trial(c, id, error_message, duration_ms)
  local key = c.P .. "worker:" .. id
  local worker = Base.read_fields(key, "trial", "is_on_trial")
  if worker.is_on_trial then
    local batch, detector = Base.split_job(worker.trial)
    redis.call("HDEL", key, "trial", "is_on_trial")
    Roster.record_outcome(
      c,
      "trial",
      id,
      { batch = batch, detectors = detector, error = Handover.shorten(error_message), duration_ms = duration_ms }
    )
  end
end

-- The message that gives a worker its trial, whose token is 0; nil if it has none.
function Rests.encode_trial(c, worker)
  local key = c.P .. "worker:" .. worker.id
  local job = redis.call("HGET", key, "trial")
  if not job then
    return nil
  end

  redis.call("HSET", key, "is_on_trial", 1)
  local batch, detector = Base.split_job(job)
  local raw = redis.call("HGET", c.P .. "raws:" .. batch, detector)
  if not raw then
    Rests.end_trial(c, worker.id, "", "")
    return nil
  end
  return Queues.encode_jobs(
    c,
    batch,
    { { tonumber(detector), raw, 1, "0" } },
    "backlog",
    Base.real_lease_ms(c, worker.lease_ms),
    c.now,
    Queues.read_job_fields(c, batch)
  )
end

local function apply_ruling(c, worker, ruling)
  local key = c.P .. "worker:" .. worker.id
  local was_waiting = worker.is_resting or worker.admit_ms
  if worker.limit == 0 then
    return -- It cannot work.
  end

  if ruling.rests and Roster.has_substitutes(c, worker) then
    redis.call("HDEL", key, "admit_ms")
    if not worker.is_resting then
      Rests.begin_rest(c, worker)
    end
    if ruling.trial ~= "" then
      redis.call("HSETNX", key, "trial", ruling.trial)
    end
  elseif was_waiting then
    Rests.admit(c, worker)
  else
    return
  end
  if #worker.jobs == 0 then
    Queues.send_to_worker(c, worker.id, "") -- It claims again.
  end
end

-- rule: The rulings and the odd workers are JSON. The latter replace those that were stored, unless they are ''.
Register.freeing("rule", function(c, fencing_token, rulings, odd_workers)
  if not Base.is_leader_token(c, fencing_token) then
    return Base.refused("not_leader", "another head leads")
  end

  for _, ruling in ipairs(cjson.decode(rulings)) do
    local worker = Queues.read_worker(c, ruling.worker)
    if worker then
      apply_ruling(c, worker, ruling)
    end
  end
  if odd_workers ~= "" then
    redis.call("SET", c.P .. "odd_workers", odd_workers)
  end
  return 1
end)

Register.freeing("end_trial", function(c, id, error_message, duration_ms)
  Rests.end_trial(c, id, error_message, duration_ms)
  return 1
end)

return Rests
