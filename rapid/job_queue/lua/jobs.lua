-- Workers and their jobs.

local Base = require("base")
local Handover = require("handover")
local Leases = require("leases")
local Marks = require("marks")
local Pins = require("pins")
local Placement = require("placement")
local Queues = require("queues")
local Register = require("register")
local Rests = require("rests")
local Roster = require("roster")
local Schedule = require("schedule")
local Timers = require("timers")
local Trimming = require("trimming")

local Jobs = {}

local NEWEST_JOB_WEIGHT = 0.1 -- weight of the newest job in the moving average of job durations

function Jobs.encode_error(code, message, worker)
  return cjson.encode({ code = code, message = message, worker = worker })
end

-- Whether the message with a lease is still in the worker's wake list, so that the worker never received it.
local function is_undelivered(c, id, token)
  local last = redis.call("LINDEX", c.P .. "wake:" .. id, -1)
  return last and string.find(last, '"' .. token .. '"', 1, true) ~= nil
end

-- Take a job away from its worker. For how, see requeue_or_fail.
function Jobs.revoke_lease(c, id, job, how, state, error_json)
  local batch, detector = Base.split_job(job)
  local token, holder, class, _, held = Leases.read_detector_lease(c, batch, detector)
  if held ~= "held" or holder ~= id then
    return
  end
  if is_undelivered(c, id, token) then
    how = "free"
  end
  redis.call("DEL", c.P .. "wake:" .. id)
  Leases.end_lease(c, batch, detector, token, id, class, state)
  return Leases.requeue_or_fail(c, batch, detector, id, how, error_json, false)
end

function Jobs.remove_worker(c, id, how, code, message)
  local P, worker = c.P, Queues.read_worker(c, id)
  redis.call("ZREM", P .. "workers", id)
  Timers.clear_timer(c, "W" .. id)
  if not worker then
    return
  end
  Roster.delist(c, worker)
  Roster.unpark(c, worker)
  Pins.unpin(c, worker, false)
  Rests.end_trial(c, id, how == "free" and "" or "it has died during a job", "")
  for _, job in ipairs(worker.jobs) do
    Jobs.revoke_lease(c, id, job, how, how == "free" and "released" or "expired", Jobs.encode_error(code, message, id))
  end
  for _, pool in ipairs(worker.pools) do
    Pins.release_own_jobs(c, id, pool)
    redis.call("ZREM", P .. "stealable:" .. pool, id)
    redis.call("ZREM", P .. "preempting:" .. pool, id)
  end
  redis.call("DEL", P .. "worker:" .. id, P .. "wake:" .. id, P .. "orders:" .. id)
  Base.emit(c, "worker_left", nil, nil, cjson.encode({ worker = id, code = code, reason = message }))
  Pins.serve(c, worker)
end

-- The message about the jobs that a worker holds, if any; they are of one batch.
function Jobs.encode_held_jobs(c, worker)
  local P, batch, class, since, jobs, entries = c.P, nil, nil, nil, {}, {}
  for _, job in ipairs(worker.jobs) do
    local of, detector = Base.split_job(job)
    local token, holder, its_class, its_since, state = Leases.read_detector_lease(c, of, detector)
    if state == "held" and holder == worker.id and (not batch or of == batch) then
      batch, class, since = of, its_class, its_since
      jobs[#jobs + 1] = job
      entries[#entries + 1] = {
        tonumber(detector),
        redis.call("HGET", P .. "raws:" .. of, detector) or "",
        tonumber(redis.call("HGET", P .. "attempts:" .. of, detector)),
        token,
      }
    end
  end
  if not batch then
    return nil
  end
  Timers.set_job_timers(c, "L", jobs, c.now + Base.lease_time(c, worker.lease_ms))
  return Queues.encode_jobs(
    c,
    batch,
    entries,
    class,
    Base.real_lease_ms(c, worker.lease_ms),
    tonumber(since),
    Queues.read_job_fields(c, batch)
  )
end

-- Record that a worker is alive. Heartbeats are not enough: a worker that finishes a job within each third of a lease,
-- and gets the next one with the reply, sends none.
local function record_heartbeat(c, id)
  if redis.call("EXISTS", c.P .. "worker:" .. id) == 1 then
    redis.call("HSET", c.P .. "worker:" .. id, "seen_ms", c.now)
    redis.call("ZADD", c.P .. "workers", "XX", c.now, id)
  end
end

-- heartbeat: Takes worker, then job and token of each of its jobs. Returns preempt, mode, the length of its leases in
-- real time (ms), and the jobs it has lost.
Register.freeing("heartbeat", function(c, id, ...)
  local fields = Base.read_fields(c.P .. "worker:" .. id, "lease_ms", "preempt")
  record_heartbeat(c, id)
  local answer = {
    (fields.preempt and fields.preempt ~= "") and 1 or 0,
    c.mode,
    fields.lease_ms and Base.real_lease_ms(c, fields.lease_ms) or 0,
  }
  local leases = { ... }
  for i = 1, #leases, 2 do
    local job, own_token = leases[i], leases[i + 1]
    -- Renew only the jobs that the worker names: the lease of a job whose message it never received must expire.
    local batch, detector = Base.split_job(job)
    local token, holder, _, _, state = Leases.read_detector_lease(c, batch, detector)
    if fields.lease_ms and state == "held" and holder == id and token == own_token then
      redis.call("ZADD", c.P .. "timers", c.now + Base.lease_time(c, fields.lease_ms), "L" .. job)
    else
      answer[#answer + 1] = job
    end
  end
  return answer
end)

-- Check a job's token. If it is valid, returns batch, detector, worker, class and since. If the call repeats one whose
-- reply was lost, returns nil and the worker. Otherwise the lease was lost, and it returns nil and nil.
local function check_lease_token(c, job, given, state)
  local batch, detector = Base.split_job(job)
  local token, id, class, since, held = Leases.read_detector_lease(c, batch, detector)
  if token == given and held == "held" then
    record_heartbeat(c, id)
    return batch, detector, id, class, since
  end
  if token == given and held == state then
    return nil, id
  end
  Base.count(c, "refused")
  return nil, nil
end

-- Next jobs for a worker that has just ended some; '' if there are none.
local function next_jobs(c, worker, limit)
  return worker and limit > 0 and (Jobs.encode_held_jobs(c, worker) or Placement.lease_next_jobs(c, worker, limit))
    or ""
end

-- The running mean of the time for a job of a pipeline predicts when an exposure will be done.
local function update_mean_duration(c, pipeline, duration_ms)
  local mean_ms = tonumber(redis.call("HGET", c.P .. "costs", pipeline) or "") or duration_ms
  redis.call(
    "HSET",
    c.P .. "costs",
    pipeline,
    string.format("%.3f", mean_ms + NEWEST_JOB_WEIGHT * (duration_ms - mean_ms))
  )
end

-- Record that a worker has finished jobs of a batch, each of which took duration_ms.
local function record_success(c, worker, batch, detectors, duration_ms)
  local key, pipeline, pool =
    c.P .. "worker:" .. worker.id, Base.find_pipeline(batch), Base.read_batch(c, batch, "pool").pool
  redis.call("HSET", key, "done:" .. pipeline, string.format("%.0f %s", c.us, batch))
  if worker.error then
    worker.error = false
    redis.call("HDEL", key, "error")
  end
  Marks.note_finished_job(c, worker, pool, pipeline)
  if worker.is_resting then
    return
  end

  update_mean_duration(c, pipeline, duration_ms)
  local owners = {}
  for _, detector in ipairs(detectors) do
    Placement.append_pair(owners, detector, worker.id)
  end
  Base.call_many("HSET", c.P .. "affinity:" .. pool, owners)
end

-- Record the results of jobs of one batch. results has lists of detectors, tokens and metrics, and held_ms, the time for
-- which the jobs were leased together. Returns the worker.
local function finish(c, batch, results, id, class, stays_busy)
  local P, detectors = c.P, results.detectors
  local worker = Leases.end_leases(c, batch, detectors, results.tokens, id, class, "done", stays_busy)
  local metrics = {}
  for i, detector in ipairs(detectors) do
    metrics[2 * i - 1], metrics[2 * i] = detector, results.metrics[i]
  end
  Base.emit_all(c, "job_finished", batch, detectors, results.metrics)
  Base.call_many("SADD", P .. "finished:" .. batch, detectors)
  if Trimming.is_among_newest(c, batch) then
    Base.call_many("HSET", P .. "metrics:" .. batch, metrics)
  end
  local settled = 0
  for from = 1, #detectors, 1000 do
    settled = settled
      + redis.call("SREM", P .. "unsettled:" .. batch, unpack(detectors, from, math.min(from + 999, #detectors)))
  end
  if settled < #detectors then
    Base.call_many("HDEL", P .. "reasons:" .. batch, detectors)
  end
  Base.count(c, "finished", #detectors)

  local each_ms, was_failed = results.held_ms / #detectors, false
  for _, detector in ipairs(detectors) do
    was_failed = Handover.forget_failures(c, batch, detector) or was_failed
  end
  Roster.record_outcome(
    c,
    was_failed and "rescued" or "finished",
    id,
    { batch = batch, detectors = table.concat(detectors, ","), duration_ms = math.floor(each_ms / c.rate) }
  )
  if worker then
    record_success(c, worker, batch, detectors, each_ms)
  end
  Schedule.reschedule_after_result(c, batch)
  return worker
end

-- complete: Takes maximum number of next jobs, then job, token, metrics (JSON) of each finished job. Returns the message
-- with the worker's next jobs or '', and the jobs that were refused because their leases were lost.
Register.freeing("complete", function(c, max_jobs, ...)
  local limit, last_id = tonumber(max_jobs), nil
  local flat, batches, order, answer = { ... }, {}, {}, { "" }
  for i = 1, #flat, 3 do
    local job, token, metrics = unpack(flat, i, i + 2)
    local batch, detector = Base.split_job(job)
    if not batches[batch] then
      batches[batch] = { detectors = {}, results = {} }
      order[#order + 1] = batch
    end
    table.insert(batches[batch].detectors, detector)
    table.insert(batches[batch].results, { job = job, detector = detector, token = token, metrics = metrics })
  end

  local groups, worker = {}, nil
  for _, batch in ipairs(order) do
    local leases = Base.query_many("HMGET", c.P .. "leases:" .. batch, batches[batch].detectors)
    for n, result in ipairs(batches[batch].results) do
      local token, id, class, since, state = Leases.read_lease(leases[n])
      if token == result.token and state == "held" then
        local group = groups[batch .. " " .. id]
        if not group then
          group = {
            batch = batch,
            id = id,
            class = class,
            detectors = {},
            tokens = {},
            metrics = {},
            held_ms = c.now - since,
          }
          groups[batch .. " " .. id] = group
          groups[#groups + 1] = group
        end
        table.insert(group.detectors, result.detector)
        table.insert(group.tokens, token)
        table.insert(group.metrics, result.metrics)
      elseif token == result.token and state == "done" then
        last_id = id -- a repeated call: the first reply was lost
      else
        Base.count(c, "refused")
        answer[#answer + 1] = result.job
      end
    end
  end
  for _, group in ipairs(groups) do
    record_heartbeat(c, group.id)
    worker = finish(c, group.batch, group, group.id, group.class, limit > 0)
  end
  if not worker and last_id then
    worker = Queues.read_worker(c, last_id)
  end
  answer[1] = next_jobs(c, worker, limit)
  if #groups > 0 and limit > 0 and answer[1] == "" and worker and #worker.jobs == 0 then
    Base.write_fields(c.P .. "worker:" .. worker.id, { jobs = "", state = "idle", class = "" })
  end
  return answer
end)

local RETRIES = { never = "last", wait = "away" }

-- fail: Takes job, token, error (JSON), retry (later, never, ignore, wait)
Register.freeing("fail", function(c, job, token, error_json, retry)
  local batch, detector, id, class = check_lease_token(c, job, token, "failed")
  if not batch then
    return detector and "repeated" or Base.refused("lease_lost", job)
  end
  Leases.end_lease(c, batch, detector, token, id, class, "failed")
  Base.count(c, "failed")
  if retry == "ignore" then
    Handover.forget_failures(c, batch, detector)
    Schedule.settle(c, batch, detector, "excluded", tostring(cjson.decode(error_json).message or "nothing to do"))
    Schedule.reschedule_after_result(c, batch)
    return "settled"
  end
  local outcome = Leases.requeue_or_fail(c, batch, detector, id, RETRIES[retry] or "counted", error_json, true)
  if c.touched then
    Placement.serve_common_queue(c, c.touched)
  end
  return outcome
end)

-- release: Takes job, token, count_attempt (1 or 0), reason, claim_next (1 or 0). The worker takes its next job before
-- the released one is offered to others.
Register.freeing("release", function(c, job, token, counts_attempt, reason, max_jobs)
  local batch, detector, id, class = check_lease_token(c, job, token, "released")
  if not batch then
    if not detector then
      return Base.refused("lease_lost", job)
    end
    return { "repeated", next_jobs(c, Queues.read_worker(c, detector), tonumber(max_jobs)) }
  end
  local worker = Leases.end_lease(c, batch, detector, token, id, class, "released")
  Base.count(c, "released")
  local error_json = Jobs.encode_error("released", reason, id)
  local outcome =
    Leases.requeue_or_fail(c, batch, detector, id, counts_attempt == "1" and "counted" or "free", error_json, false)
  local message = next_jobs(c, worker and Queues.read_worker(c, id), tonumber(max_jobs))
  if c.touched then
    Placement.serve_common_queue(c, c.touched)
  end
  return { outcome, message }
end)

-- leave: Takes worker, id of its process (boot). A worker reports that it stops, so that its jobs are returned at once.
Register.freeing("leave", function(c, id, own_boot)
  local boot = redis.call("HGET", c.P .. "worker:" .. id, "boot")
  if boot ~= own_boot then
    return 0
  end
  Jobs.remove_worker(c, id, "free", "released", "worker " .. id .. " stopped")
  return 1
end)

return Jobs
