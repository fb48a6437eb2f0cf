-- Timers, and the claims of gathers.

local Base = require("base")
local Batches = require("batches")
local Gathers = require("gathers")
local Handover = require("handover")
local Jobs = require("jobs")
local Leases = require("leases")
local Modes = require("modes")
local Placement = require("placement")
local Queues = require("queues")
local Register = require("register")
local Roster = require("roster")
local Schedule = require("schedule")
local Timers = require("timers")

local DueTimers = {}

local MAX_GATHER_FAILURES = 5
local TIMERS_PER_TICK = 500

local FAILED_TIMER_RETRY_MS = 5000

-- Queue a job again, unless it runs or has ended.
local function retry_job(c, job)
  local batch, detector = Base.split_job(job)
  local fields = Base.read_batch(c, batch, "pool", "forced", "order", "grace_ms")
  local reason = redis.call("HGET", c.P .. "reasons:" .. batch, detector)
  local is_open = Schedule.is_deferred(reason) or redis.call("SISMEMBER", c.P .. "unsettled:" .. batch, detector) == 1
  if fields.pool and is_open and select(5, Leases.read_detector_lease(c, batch, detector)) ~= "held" then
    Queues.unqueue(c, job, fields.pool, detector)
    local score = Leases.make_score(reason and "1" or fields.forced, fields.order)
    Leases.requeue(
      c,
      batch,
      detector,
      fields.pool,
      score,
      tonumber(fields.grace_ms),
      Handover.read_failures(c, batch, detector)
    )
  end
end

-- Each of these may run again after an error has ended it halfway, and then finishes its work.
local on_timer = {
  L = function(c, job)
    local _, id, _, _, state = Leases.read_detector_lease(c, Base.split_job(job))
    if state ~= "held" then
      return retry_job(c, job)
    end

    Base.count(c, "leases_lost")
    local worker = Queues.read_worker(c, id)
    if worker then
      Roster.delist(c, worker)
    end
    Jobs.revoke_lease(
      c,
      id,
      job,
      "counted",
      "expired",
      Jobs.encode_error("lease_expired", "worker " .. id .. " gave no sign of life", id)
    )
    if worker then
      redis.call("HSET", c.P .. "worker:" .. id, "state", "silent")
    end
  end,
  R = retry_job,
  O = function(c, job)
    c.touched = Handover.end_handover(c, job)
  end,
  M = function(c)
    Modes.serve_after_mode_change(c)
  end,
  H = function(c, batch)
    local fields = Base.read_batch(c, batch, "pool", "order")
    if fields.pool then
      local held, queue, jobs = c.P .. "held:" .. fields.pool, {}, {}
      local entries = redis.call("ZRANGEBYSCORE", held, fields.order * 2, fields.order * 2 + 1, "WITHSCORES")
      for i = 1, #entries, 2 do
        if string.sub(entries[i], 1, #batch + 1) == batch .. "." then
          jobs[#jobs + 1] = entries[i]
          Placement.append_pair(queue, entries[i + 1], entries[i])
        end
      end
      Base.call_many("ZADD", c.P .. "queue:" .. fields.pool, queue)
      Base.call_many("ZREM", held, jobs)
      c.touched = fields.pool
    end
  end,
  G = function(c, batch)
    if redis.call("HGET", c.P .. "batch:" .. batch, "gathering") == "1" then
      Gathers.return_gather(
        c,
        batch,
        Jobs.encode_error("lease_expired", "its gatherer gave no sign of life", nil),
        0,
        MAX_GATHER_FAILURES
      )
    else
      Schedule.schedule_gather(c, batch)
    end
  end,
  X = Batches.expire_backlog,
  B = function(c, batch)
    -- Keep a batch with waiting jobs until they leave the backlog.
    local leaves_ms = redis.call("ZSCORE", c.P .. "timers", "X" .. batch)
    if
      leaves_ms and (redis.call("SCARD", c.P .. "unsettled:" .. batch) > 0 or Schedule.has_deferred_detectors(c, batch))
    then
      local ttl_ms = redis.call("HGET", c.P .. "batch:" .. batch, "ttl_ms")
      redis.call("ZADD", c.P .. "timers", leaves_ms + ttl_ms, "B" .. batch)
    else
      Batches.delete_batch(c, batch)
    end
  end,
  D = function(c, letter)
    redis.call("DEL", c.P .. "dead:" .. letter)
    redis.call("ZREM", c.P .. "dead", letter)
  end,
  W = function(c, id)
    local fields = Base.read_fields(c.P .. "worker:" .. id, "seen_ms", "lease_ms")
    local timeout_ms = fields.seen_ms
      and (c.worker_timeout_ms or Base.MAX_MISSED_LEASES * Base.lease_time(c, fields.lease_ms))
    if not fields.seen_ms then
      redis.call("ZREM", c.P .. "workers", id)
    elseif fields.seen_ms + timeout_ms <= c.now then
      Base.count(c, "workers_lost")
      Jobs.remove_worker(c, id, "counted", "lease_expired", "worker " .. id .. " gave no sign of life")
    else
      Timers.set_timer(c, "W" .. id, fields.seen_ms + timeout_ms)
    end
  end,
}

local STEP_BACK_MS = 1000 -- a larger backward jump of the server's clock counts as a clock step
local STEP_AHEAD_MS = 5000 -- a longer gap between calls counts as a forward clock step
local CLOCK_RECORD_INTERVAL_MS = 500 -- minimum interval between writes of the server time of the last call
local BATCHES_IN_PROGRESS = 200

-- Correct timers and times of exposures in progress after a step of the clock. Bounds are those of ZRANGEBYSCORE.
local function shift_times(c, step, from, to, is_recorded_before_step)
  for _, name in ipairs({ "timers", "gathers" }) do
    local entries, moved = redis.call("ZRANGEBYSCORE", c.P .. name, from, to, "WITHSCORES"), {}
    for i = 1, #entries, 2 do
      moved[i], moved[i + 1] = string.format("%.0f", entries[i + 1] + step), entries[i]
    end
    Base.call_many("ZADD", c.P .. name, moved)
  end
  local names = { "posted_ms", "first_ms", "deadline_ms", "regather_at" }
  for _, batch in ipairs(redis.call("ZREVRANGE", c.P .. "recent", 0, BATCHES_IN_PROGRESS - 1)) do
    local key = c.P .. "batch:" .. batch
    local times = Base.read_fields(key, unpack(names))
    if times.posted_ms and is_recorded_before_step(tonumber(times.posted_ms), batch) then
      for _, name in ipairs(names) do
        if times[name] then
          redis.call("HSET", key, name, string.format("%.0f", times[name] + step))
        end
      end
    end
  end
  for _, id in ipairs(redis.call("ZRANGE", c.P .. "workers", 0, -1)) do
    redis.call("HSET", c.P .. "worker:" .. id, "seen_ms", c.now)
  end
  -- A complete exposure waits only for a gather process. A long pause of all processes looks like a forward step, and must
  -- not delay its summary.
  for _, batch in ipairs(redis.call("ZRANGEBYSCORE", c.P .. "gathers", string.format("(%.0f", c.now), "+inf")) do
    if Schedule.is_complete(c, batch, redis.call("HGET", c.P .. "batch:" .. batch, "final")) then
      redis.call("ZADD", c.P .. "gathers", c.now, batch)
    end
  end
end

-- Compensate for a step of the server's clock by shifting stored times by the same amount. Otherwise, after a backward
-- step, an exposure in progress would wait that much longer for its summary, and after a forward step all leases would end.
-- A forward step is recognised by a gap in the calls of the leading head, which calls every second. The gap may also mean
-- that the server was down, so that no process could send a heartbeat. At most one gap is compensated for each renewal of
-- the leader lease (recorded in _excused), so that a dead head does not stop the clock. Returns the sum of all steps. The
-- state is kept in the counters, because every role may write that key.
function DueTimers.compensate_clock_step(c)
  local notes = Base.read_fields(c.P .. "counters", "_heard_ms", "_excused", "_moved_ms")
  local heard, moved = tonumber(notes._heard_ms or ""), tonumber(notes._moved_ms or "0")
  local gap = heard and c.server_ms - heard or 0
  if not heard or gap < 0 or gap > CLOCK_RECORD_INTERVAL_MS then
    redis.call("HSET", c.P .. "counters", "_heard_ms", string.format("%.0f", c.server_ms))
  end
  if (gap >= -STEP_BACK_MS and gap <= STEP_AHEAD_MS) or c.control.clock_at or c.control.clock_rate then
    return moved
  end
  local old_now = c.now - gap
  if gap < 0 then
    -- Earlier timers were set after the step.
    shift_times(c, gap, string.format("%.0f", old_now), "+inf", function(posted_ms)
      return posted_ms > c.now
    end)
  else
    local leader = Base.read_fields(c.P .. "leader", "led_ms", "ttl_ms")
    if not leader.led_ms or leader.led_ms == notes._excused or heard - leader.led_ms > tonumber(leader.ttl_ms) then
      return moved
    end
    redis.call("HSET", c.P .. "counters", "_excused", leader.led_ms)
    -- Later timers were set after the step, or are not urgent.
    shift_times(c, gap, string.format("(%.0f", old_now), string.format("%.0f", c.now), function(posted_ms, batch)
      return posted_ms <= old_now and redis.call("SCARD", c.P .. "unsettled:" .. batch) > 0
    end)
  end
  Base.count(c, "clock_steps")
  Base.set_mark(c, "_stepped_ms")
  redis.call("HSET", c.P .. "counters", "_moved_ms", string.format("%.0f", moved + gap))
  Base.wake(c, "gather_wake")
  return moved + gap
end

-- Run one timer. Redis undoes nothing after an error, so the timer is then set again, and the others go on.
local function run_timer(c, timer)
  redis.call("ZREM", c.P .. "timers", timer)
  local has_worked, problem = pcall(on_timer[string.sub(timer, 1, 1)], c, string.sub(timer, 2))
  if not has_worked then
    redis.call("ZADD", c.P .. "timers", c.now + FAILED_TIMER_RETRY_MS, timer)
    Base.count(c, "timer_errors")
    redis.log(
      redis.LOG_WARNING,
      "timer " .. timer .. " has failed: " .. tostring(type(problem) == "table" and problem.err or problem)
    )
  end
end

-- Run the timers that are due. Returns ms until the next one (0 if more are due, nil if there is none), and their number.
function DueTimers.run_timers(c)
  DueTimers.compensate_clock_step(c)
  local pools, due = {}, redis.call("ZRANGEBYSCORE", c.P .. "timers", "-inf", c.now, "LIMIT", 0, TIMERS_PER_TICK)
  for _, timer in ipairs(due) do
    if tonumber(redis.call("ZSCORE", c.P .. "timers", timer) or math.huge) <= c.now then -- An earlier one may have changed it.
      run_timer(c, timer)
    end
    if c.touched then
      pools[c.touched], c.touched = true, nil
    end
  end
  for pool in pairs(pools) do
    Placement.serve_common_queue(c, pool)
  end
  local _, next_ms = unpack(redis.call("ZRANGE", c.P .. "timers", 0, 0, "WITHSCORES"))
  return next_ms and math.max(next_ms - c.now, 0), #due
end

-- tick: Takes worker_timeout_ms or ''. Returns ms until the next timer; 0 if more are due, -1 if there is none.
Register.freeing("tick", function(c, worker_timeout_ms)
  c.worker_timeout_ms = tonumber(worker_timeout_ms)
  redis.call("DEL", c.P .. "keeper_wake")
  local wait_ms = DueTimers.run_timers(c)
  return wait_ms and Base.real_ms(c, wait_ms) or -1
end)

-- claim_gather: Takes gatherer, lease_ms. Returns a gather, or the time until the next gather or timer is due
-- (-1: none known). A process that waits for gathers also runs the timers.
Register.freeing("claim_gather", function(c, _gatherer, lease_ms)
  local P, best, best_order, best_due = c.P, nil, nil, nil
  redis.call("DEL", P .. "gather_wake", P .. "keeper_wake")
  local timer_ms = DueTimers.run_timers(c)
  local due = redis.call("ZRANGEBYSCORE", P .. "gathers", "-inf", c.now, "WITHSCORES")
  for i = 1, #due, 2 do
    local order = tonumber(redis.call("HGET", P .. "batch:" .. due[i], "order") or "")
    if not order then
      redis.call("ZREM", P .. "gathers", due[i])
    elseif not best or order > best_order then
      best, best_order, best_due = due[i], order, tonumber(due[i + 1])
    end
  end
  if best then
    redis.call("ZREM", P .. "gathers", best)
  end
  if not best then
    local _, next_ms = unpack(
      redis.call("ZRANGEBYSCORE", P .. "gathers", string.format("(%.0f", c.now), "+inf", "WITHSCORES", "LIMIT", 0, 1)
    )
    local wait_ms = math.min(next_ms and next_ms - c.now or math.huge, timer_ms or math.huge)
    return { wait_ms < math.huge and Base.real_ms(c, math.max(wait_ms, 1)) or -1 }
  end
  Base.wake(c, "gather_wake") -- another waiting gatherer takes over the remaining timers
  local token = Base.next_tokens(c, 1)[1]
  Timers.set_timer(c, "G" .. best, c.now + Base.lease_time(c, lease_ms))
  local key = P .. "batch:" .. best
  redis.call("HSETNX", key, "due_since", string.format("%.0f", c.server_ms - (c.now - best_due) / c.rate))
  if redis.call("HGET", key, "version") ~= "0" then
    local overdue = Schedule.list_deferred_without_raws(c, best)
    Base.call_many("HDEL", P .. "reasons:" .. best, overdue)
    Base.call_many("SADD", P .. "unsettled:" .. best, overdue)
  end
  Base.write_fields(key, {
    gathering = 1,
    gather_token = token,
    gather_n = redis.call("SCARD", P .. "finished:" .. best),
    gather_open = math.min(redis.call("SCARD", P .. "unsettled:" .. best), 1),
    gather_reasons = redis.call("HLEN", P .. "reasons:" .. best),
  })
  local state, fields = Gathers.read_batch_state(c, best)
  local reason = "timeout"
  if fields.version ~= "0" then
    reason = "regather"
  elseif Schedule.is_complete(c, best, fields.final) then
    reason = "complete"
  end
  return { 0, token, reason, best_due, state, Base.real_lease_ms(c, lease_ms) }
end)

return DueTimers
