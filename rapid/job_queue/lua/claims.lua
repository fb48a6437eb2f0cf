-- A worker's claim, with which it also joins the job queue.

local Base = require("base")
local DueTimers = require("due_timers")
local Jobs = require("jobs")
local Placement = require("placement")
local Queues = require("queues")
local Register = require("register")
local Rests = require("rests")
local Roster = require("roster")
local Timers = require("timers")

local ADMISSION_MS = 3000 -- the time for which a new worker waits for the leading head's first ruling on it

local function has_leader(c)
  return tonumber(redis.call("HGET", c.P .. "leader", "until_ms") or 0) > c.now
end

local function join(c, worker, is_judged)
  Timers.set_timer(c, "W" .. worker.id, c.now + Base.MAX_MISSED_LEASES * Base.lease_time(c, worker.lease_ms))
  Base.emit(c, "worker_joined", nil, nil, cjson.encode({ worker = worker.id, host = worker.host }))
  if is_judged and has_leader(c) then
    worker.admit_ms = c.server_ms + ADMISSION_MS
    redis.call("HSET", c.P .. "worker:" .. worker.id, "admit_ms", string.format("%.0f", worker.admit_ms))
    Roster.record_outcome(c, "joined", worker.id, {})
  else
    Rests.admit(c, worker)
  end
end

-- Returns the message of a trial, or the time for which a worker must still wait (ms), or nil if it may take a job.
local function check_admission(c, worker)
  if worker.limit == 0 then
    if not worker.is_resting then
      Rests.begin_rest(c, worker)
    end
    return math.huge
  end

  if worker.is_resting and Roster.has_substitutes(c, worker) then
    redis.call("HSET", c.P .. "worker:" .. worker.id, "state", "resting", "jobs", "")
    return Rests.encode_trial(c, worker) or math.huge
  end

  local wait_ms = (worker.admit_ms or 0) - c.server_ms
  if wait_ms > 0 and wait_ms <= ADMISSION_MS then
    return wait_ms
  end
  if worker.is_resting or worker.admit_ms then
    Rests.admit(c, worker)
  end
  Roster.enlist(c, worker)
end

-- claim: boot is the id of the worker's process, so that another one means that it was restarted. limit is the maximum
-- number of jobs; with 0, a worker that cannot start only leaves its pinned detectors to others. is_judged is 1 if it makes
-- trials. A worker that claims either has no job, or did not receive the last reply and gets the same jobs again. Returns a
-- message with jobs or with a trial, or the time to wait for one before the next claim (ms).
Register.freeing("claim", function(c, id, boot, pools, pinned, host, lease_ms, limit, is_judged)
  local key = c.P .. "worker:" .. id
  local was = Base.read_fields(key, "boot", "pools", "pinned", "host", "limit")
  local joins = not was.boot or not redis.call("ZSCORE", c.P .. "workers", id)
  local has_changed = was.pools ~= pools
    or was.pinned ~= pinned
    or was.host ~= host
    or (was.limit == "0") ~= (limit == "0")
  if was.boot and (was.boot ~= boot or has_changed) then
    Jobs.remove_worker(
      c,
      id,
      was.boot == boot and "free" or "counted",
      "worker_restarted",
      "worker " .. id .. " started anew"
    )
    joins = true
  end
  Base.write_fields(key, {
    boot = boot,
    pools = pools,
    pinned = pinned,
    host = host,
    lease_ms = lease_ms,
    limit = limit,
    is_judged = is_judged,
    seen_ms = c.now,
  })
  redis.call("ZADD", c.P .. "workers", c.now, id)
  local worker = Queues.read_worker(c, id)
  if joins then
    join(c, worker, is_judged == "1" and worker.limit > 0)
  end

  redis.call("DEL", c.P .. "wake:" .. id)
  local max_wait_ms = math.max(math.floor(Base.real_lease_ms(c, lease_ms) / 2), 1) -- its next claim by then counts as its heartbeat
  local message = Jobs.encode_held_jobs(c, worker)
    or check_admission(c, worker)
    or Placement.lease_next_jobs(c, worker, worker.limit)
  if type(message) == "number" then
    return math.min(message, max_wait_ms)
  end
  if not message then
    -- No job: run the due timers, in case no other process does. Unpark the worker first, so that they assign it no job.
    Roster.unpark(c, worker)
    redis.call("HSET", key, "state", "idle", "jobs", "")
    local _, n_timers = DueTimers.run_timers(c)
    message = n_timers > 0 and Placement.lease_next_jobs(c, worker, worker.limit)
  end
  if message then
    Roster.unpark(c, worker)
    return message
  end
  Roster.park(c, worker)
  return max_wait_ms
end)
