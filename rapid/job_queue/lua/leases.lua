-- Leases, which are the workers' temporary claims on jobs.

local Base = require("base")
local Handover = require("handover")
local Marks = require("marks")
local Placement = require("placement")
local Queues = require("queues")
local Roster = require("roster")
local Schedule = require("schedule")
local Timers = require("timers")

local Leases = {}

local DEAD_LETTER_TTL_MS = 10 * 86400000
local MAX_DEAD_LETTERS = 5000

-- Returns the token, worker, class, since and state of a lease. since is its start time, or its end time if it has ended.
function Leases.read_lease(entry)
  return string.match(entry or "", "^(%d+)|([^|]*)|(%a+)|(%d+)|(%a+)$")
end

-- Returns the fields of a detector's newest lease, like read_lease.
function Leases.read_detector_lease(c, batch, detector)
  return Leases.read_lease(redis.call("HGET", c.P .. "leases:" .. batch, detector))
end

-- Returns the detectors whose jobs are running, and the time at which the last job has ended; 0 if none has.
function Leases.summarise_leases(c, batch)
  local running, last_ms = {}, tonumber(redis.call("HGET", c.P .. "batch:" .. batch, "last_ms") or 0)
  local leases = redis.call("HGETALL", c.P .. "leases:" .. batch)
  for i = 1, #leases, 2 do
    local since, state = string.match(leases[i + 1], "|(%d+)|(%a+)$")
    if state == "held" then
      running[#running + 1] = leases[i]
    elseif state == "done" or state == "failed" then
      last_ms = math.max(last_ms, tonumber(since))
    end
  end
  return running, last_ms
end

-- End leases of one batch and worker. Each entry records how it ended, to distinguish a repeated call from a late one.
-- Returns the worker, if it is registered. With stays_busy, the caller sets the worker's next state itself.
function Leases.end_leases(c, batch, detectors, tokens, id, class, state, stays_busy)
  local P, leases, timers, ended = c.P, {}, {}, {}
  local rest = "|" .. id .. "|" .. class .. "|" .. string.format("%.0f", c.now) .. "|" .. state
  for i, detector in ipairs(detectors) do
    local job = Base.make_job_id(batch, detector)
    leases[2 * i - 1], leases[2 * i] = detector, tokens[i] .. rest
    timers[i], ended[job] = "L" .. job, true
  end
  Base.call_many("HSET", P .. "leases:" .. batch, leases)
  Base.call_many("ZREM", P .. "timers", timers)
  local worker = Queues.read_worker(c, id)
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
    redis.call("HSET", P .. "worker:" .. id, "jobs", table.concat(left, " "))
    return worker
  end
  if not stays_busy or worker.preempt ~= "" then
    Base.write_fields(P .. "worker:" .. id, { jobs = "", state = "idle", class = "", preempt = "" })
  end
  if class == "backlog" then
    for _, pool in ipairs(worker.pools) do
      redis.call("ZREM", P .. "stealable:" .. pool, id)
    end
  end
  if worker.preempt ~= "" then
    redis.call("ZREM", P .. "preempting:" .. worker.preempt_pool, id)
    redis.call("DEL", P .. "orders:" .. id)
  end
  return worker
end

function Leases.end_lease(c, batch, detector, token, id, class, state)
  return Leases.end_leases(c, batch, { detector }, { token }, id, class, state, false)
end

function Leases.make_score(forced, order)
  return forced == "1" and order * 2 or order * 2 + 1
end

-- Record a job or gather that has failed permanently as a dead letter. letter is its id.
function Leases.add_dead_letter(c, letter, batch, detector, error_json, attempts, raw, spec)
  local key = c.P .. "dead:" .. letter
  Base.write_fields(key, {
    error = error_json,
    attempts = attempts,
    at_ms = c.now,
    raw_uri = raw or "",
    spec = spec or "{}",
    batch = batch,
    detector = detector or "",
  })
  redis.call("ZADD", c.P .. "dead", c.now, letter)
  Timers.set_timer(c, "D" .. letter, c.now + DEAD_LETTER_TTL_MS)
  local over = redis.call("ZCARD", c.P .. "dead") - MAX_DEAD_LETTERS
  local old = over > 0 and redis.call("ZRANGE", c.P .. "dead", 0, over - 1) or {}
  for _, name in ipairs(old) do
    redis.call("DEL", c.P .. "dead:" .. name)
    redis.call("ZREM", c.P .. "dead", name)
    Timers.clear_timer(c, "D" .. name)
  end
  Base.count(c, "dead_letters")
end

-- End a job without a result, and record it as a dead letter.
function Leases.give_up_job(c, batch, detector, error_json)
  local error_fields, spec = cjson.decode(error_json), Base.read_batch(c, batch, "spec").spec
  local attempts = redis.call("HGET", c.P .. "attempts:" .. batch, detector) or 1
  local raw = redis.call("HGET", c.P .. "raws:" .. batch, detector)

  Handover.forget_failures(c, batch, detector)
  Leases.add_dead_letter(c, Base.make_job_id(batch, detector), batch, detector, error_json, attempts, raw, spec)
  Schedule.settle(c, batch, detector, "failed", tostring(error_fields.message or error_fields.code or "failed"))
  Base.emit(c, "job_failed", batch, detector, error_json)
  Schedule.reschedule_after_result(c, batch)
end

-- Queue a job again. One that has failed avoids those workers. But an outage that several have met is probably
-- everybody's, so every second attempt is then placed as usual, and the work resumes where the calibs are.
function Leases.requeue(c, batch, detector, pool, score, grace_ms, failures)
  local is_common_outage = failures and #failures.by > 1 and failures.by[1].is_retried
  if failures and not (is_common_outage and failures.n % 2 == 0) then
    Handover.hand_over(c, Base.make_job_id(batch, detector), pool, score, failures)
  else
    if failures then
      Handover.write_failures(c, batch, detector, failures)
    end
    Placement.distribute_jobs(c, batch, { detector }, pool, score, grace_ms)
  end
  c.touched = pool
end

-- The time until a job is retried whose input is unavailable. It has some jitter by detector, so that a file server that
-- has just come back is not flooded.
local function choose_backoff_ms(c, batch, detector)
  local n = redis.call("HINCRBY", c.P .. "attempts:" .. batch, "away:" .. detector, 1)
  local pause_ms = math.min(Base.INITIAL_BACKOFF_MS * 2 ^ math.min(n - 1, 10), Base.MAX_BACKOFF_MS)
  return math.floor(pause_ms * (0.8 + detector % 9 * 0.05))
end

-- Put a job without a result back into a queue, or, after its last attempt, into the dead letters. how is one of:
-- 'free' (the attempt is not counted), 'counted', 'last' (no further attempt of this worker can help), or 'away' (its raw
-- or another input is unavailable, so it is retried with backoff until it is too old for the backlog). Whatever the
-- failure, another worker may have to confirm it; see handover.lua. id is that of the job's worker.
function Leases.requeue_or_fail(c, batch, detector, id, how, error_json, is_delayed)
  local P, job = c.P, Base.make_job_id(batch, detector)
  local fields = Base.read_batch(c, batch, "max_attempts", "pool", "forced", "order", "backoff_ms")
  if not fields.pool then
    return "gone"
  end
  local attempts =
    redis.call("HINCRBY", P .. "attempts:" .. batch, detector, (how == "free" or how == "away") and -1 or 0)
  if redis.call("SISMEMBER", P .. "unsettled:" .. batch, detector) == 0 then
    -- The detector was excluded or deferred meanwhile. A deferred job stays in the backlog; an excluded one has ended.
    local reason = redis.call("HGET", P .. "reasons:" .. batch, detector) or ""
    if string.sub(reason, 1, 10) ~= "superseded" then
      return "settled"
    end
    fields.forced = "1"
  end

  local is_final, delay_ms = false, 0
  local failures
  if how == "free" then
    failures = Handover.read_failures(c, batch, detector)
  else
    failures = Handover.add_failure(c, batch, detector, id, error_json)
    local is_fatal = how == "last" or (how == "counted" and attempts >= tonumber(fields.max_attempts))
    if not Handover.needs_other_worker(c, batch, fields.pool, failures, is_fatal) then
      is_final = is_fatal
      delay_ms = how == "away" and choose_backoff_ms(c, batch, detector)
        or is_delayed and fields.backoff_ms * attempts * attempts
        or 0
    end
    local failure = failures.by[1]
    Roster.record_outcome(c, failure.is_reported and "failed" or "died", id, {
      batch = batch,
      detectors = detector,
      error = failure.message,
      is_first = failures.n == 1 and 1 or 0,
      is_final = is_final and 1 or 0,
    })
  end

  if is_final then
    Leases.give_up_job(c, batch, detector, error_json)
    if fields.forced ~= "1" and fields.pool ~= Base.BUILD_POOL then
      Marks.note_given_up_job(c, fields.pool, Base.find_pipeline(batch), fields.order)
    end
    return "dead"
  end
  Base.emit(c, "job_returned", batch, detector, error_json)
  if delay_ms > 0 then
    Handover.write_failures(c, batch, detector, failures)
    Timers.set_timer(c, "R" .. job, c.now + delay_ms)
  else
    Leases.requeue(c, batch, detector, fields.pool, Leases.make_score(fields.forced, fields.order), 0, failures)
  end
  return "queued"
end

return Leases
