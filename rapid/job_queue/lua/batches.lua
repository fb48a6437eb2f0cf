-- Batches: all jobs of one pipeline on one exposure.

local Base = require("base")
local FocalPairs = require("focal_pairs")
local Leases = require("leases")
local Marks = require("marks")
local Placement = require("placement")
local Queues = require("queues")
local Register = require("register")
local Schedule = require("schedule")
local Timers = require("timers")
local Trimming = require("trimming")

local Batches = {}

local MAX_RECENT_BATCHES = 5000
local NEWEST_TTL_MS = 3600000 -- limits how long an exposure with a wrong, future date can turn all others into backlog

local function decode_detector_list(json)
  local list = cjson.decode(json)
  for i, detector in ipairs(list) do
    list[i] = tostring(detector)
  end
  return list
end

-- Queue jobs of detectors whose raws have arrived. Returns started, queued.
local function queue_raws(c, batch, detectors, pool, score, grace_ms, score_of_detector)
  if #detectors == 0 then
    return 0, 0
  end
  Marks.note_new_jobs(c, pool)
  Timers.reset_backlog_expiry(c, batch)
  local started = Placement.distribute_jobs(c, batch, detectors, pool, score, grace_ms, score_of_detector)
  started = started + Placement.serve_common_queue(c, pool)
  return started, #detectors - started
end

-- Add arrived raws to an existing batch. Returns the numbers of started and queued jobs, and the unexpected detectors.
local function arrive(c, batch, raws)
  local P = c.P
  local fields = Base.read_batch(c, batch, "pool", "forced", "order", "grace_ms", "final")
  local unexpected, detectors, scores = {}, {}, {}
  for detector, uri in pairs(raws) do
    local is_new = false
    if redis.call("SISMEMBER", P .. "expected:" .. batch, detector) == 0 then
      if fields.final == "1" then
        unexpected[#unexpected + 1] = tonumber(detector)
      else
        redis.call("SADD", P .. "expected:" .. batch, detector)
        redis.call("SADD", P .. "unsettled:" .. batch, detector)
        is_new = true
      end
    end
    local waited = redis.call("SREM", P .. "waiting:" .. batch, detector) == 1
    local reason = redis.call("HGET", P .. "reasons:" .. batch, detector)
    if reason and string.sub(reason, 1, 10) == "superseded" then
      scores[detector] = fields.order * 2
    elseif reason and string.sub(reason, 1, 11) == "quarantined" then
      -- A good file has replaced a quarantined one.
      redis.call("HDEL", P .. "reasons:" .. batch, detector)
      redis.call("SADD", P .. "unsettled:" .. batch, detector)
      waited = true
    end
    if waited or is_new then
      redis.call("HSET", P .. "raws:" .. batch, detector, uri)
      detectors[#detectors + 1] = detector
    end
  end
  local started, queued = queue_raws(
    c,
    batch,
    detectors,
    fields.pool,
    Leases.make_score(fields.forced, fields.order),
    tonumber(fields.grace_ms),
    scores
  )
  return started, queued, unexpected
end

-- Create a batch. This has the same effect as arrive, but uses only a few commands for all detectors together.
local function begin_batch(c, batch, options, expected, raws, excluded, deferred, finished)
  local P, wanted, scores, unexpected = c.P, {}, {}, {}
  local order_score = Leases.make_score(tostring(options.forced), options.order)
  for _, detector in ipairs(expected) do
    wanted[detector] = true
  end
  local function want(detector)
    if not wanted[detector] then
      wanted[detector] = true
      expected[#expected + 1] = detector
    end
  end
  for detector in pairs(finished) do
    want(detector)
  end
  for detector in pairs(raws) do
    if options.final == 0 then
      want(detector)
    elseif not wanted[detector] then
      unexpected[#unexpected + 1] = tonumber(detector)
    end
  end
  local unsettled, waiting, queue, uris, reasons, done, metrics = {}, {}, {}, {}, {}, {}, {}
  for _, detector in ipairs(expected) do
    if finished[detector] then
      done[#done + 1] = detector
      table.insert(metrics, detector)
      table.insert(metrics, finished[detector])
    elseif excluded[detector] then
      table.insert(reasons, detector)
      table.insert(reasons, "excluded|" .. excluded[detector])
    else
      if deferred[detector] then
        -- Deferred to the backlog: the job is still queued, but the gather does not wait for it.
        table.insert(reasons, detector)
        table.insert(reasons, "superseded|" .. deferred[detector])
        scores[detector] = options.order * 2
      else
        unsettled[#unsettled + 1] = detector
      end
      if raws[detector] then
        queue[#queue + 1] = detector
        table.insert(uris, detector)
        table.insert(uris, raws[detector])
      else
        waiting[#waiting + 1] = detector
      end
    end
  end
  Base.call_many("SADD", P .. "expected:" .. batch, expected)
  Base.call_many("SADD", P .. "unsettled:" .. batch, unsettled)
  Base.call_many("SADD", P .. "waiting:" .. batch, waiting)
  Base.call_many("SADD", P .. "finished:" .. batch, done)
  Base.call_many("HSET", P .. "metrics:" .. batch, metrics)
  Base.call_many("HSET", P .. "reasons:" .. batch, reasons)
  Base.call_many("HSET", P .. "raws:" .. batch, uris)
  if #done > 0 then
    redis.call("HSET", P .. "batch:" .. batch, "first_ms", c.now)
  end
  if options.version > 0 and options.gathered_n == 0 and #queue > 0 then
    -- Stored results are made again. If no job succeeds, only the batch's completion asks for the summary that says so.
    redis.call("HSET", P .. "batch:" .. batch, "gathered_open", 1)
  end
  Base.emit(c, "exposure_posted", batch, nil, cjson.encode({ expected = #expected, pool = options.pool }))
  local started, queued = queue_raws(c, batch, queue, options.pool, order_score, options.grace_ms, scores)
  return started, queued, unexpected
end

-- post: Takes batch, spec, info, options (JSON), expected, raws, excluded, superseded (deferred to the backlog), finished
-- (JSON), the head's fencing token or ''. Enqueues a batch. A repeated call adds only new detectors.
Register.adding(
  "post",
  function(
    c,
    batch,
    spec,
    info,
    options_json,
    expected_json,
    raws_json,
    excluded_json,
    deferred_json,
    finished_json,
    fencing_token
  )
    local P, key = c.P, c.P .. "batch:" .. batch
    if fencing_token ~= "" and not Base.is_leader_token(c, fencing_token) then
      return Base.refused("not_leader", "another head leads")
    end
    local options = cjson.decode(options_json)
    local created = redis.call("EXISTS", key) == 0
    if created then
      Marks.note_new_jobs(c, options.pool) -- before the earlier jobs become backlog
      local order = options.order
      if options.forced == 0 and order >= Queues.newest_order(c, options.pool) then
        redis.call(
          "HSET",
          P .. "control",
          "newest:" .. options.pool,
          string.format("%.0f|%.0f", order, c.now + NEWEST_TTL_MS)
        )
        c.newest[options.pool] = order
      end
      FocalPairs.update_pair_state(c, options)
      -- An urgent batch is sorted as if it were newer, but does not turn the exposures that it overtakes into backlog.
      options.order = order + (options.lead or 0)
      Base.write_fields(key, {
        spec = spec,
        info = info,
        order = options.order,
        pool = options.pool,
        forced = options.forced,
        backlog_age_ms = options.backlog_age_ms,
        posted_ms = c.now,
        gather_ms = options.gather_ms,
        regather_ms = options.regather_ms,
        deadline_ms = c.now + options.deadline_ms,
        max_attempts = options.max_attempts,
        ttl_ms = options.ttl_ms,
        grace_ms = options.grace_ms,
        backoff_ms = options.backoff_ms,
        version = options.version,
        gathered_n = options.gathered_n,
        gathering = 0,
        final = options.final,
        choice = options.choice,
      })
      redis.call("SADD", P .. "pools", options.pool)
      redis.call("ZADD", P .. "recent", c.now, batch)
      redis.call("ZREMRANGEBYRANK", P .. "recent", 0, -1 - MAX_RECENT_BATCHES)
      Trimming.trim_displaced_batch(c)
      Base.count(c, "posted")
    else
      options.order = options.order + (options.lead or 0)
      if options.final == 1 then
        redis.call("HSET", key, "final", 1)
      end
      if options.renews_info == 1 then
        redis.call("HSET", key, "info", info)
        Schedule.request_regather(c, batch)
      end
    end
    local expected, raws = decode_detector_list(expected_json), cjson.decode(raws_json)
    local excluded, superseded = cjson.decode(excluded_json), cjson.decode(deferred_json)
    local started, queued, unexpected
    if created then
      started, queued, unexpected =
        begin_batch(c, batch, options, expected, raws, excluded, superseded, cjson.decode(finished_json))
    else
      -- The detectors of an exposure are selected once. A later selection, made with another control state, adds only
      -- detectors that had no state yet, so that a control change never affects an exposure in progress.
      local same, added = redis.call("HGET", key, "choice") == options.choice, {}
      for _, detector in ipairs(expected) do
        if redis.call("SADD", P .. "expected:" .. batch, detector) == 1 then
          redis.call("SADD", P .. "unsettled:" .. batch, detector)
          redis.call("SADD", P .. "waiting:" .. batch, detector)
          added[detector] = true
        end
      end
      for detector, reason in pairs(excluded) do
        if redis.call("SISMEMBER", P .. "waiting:" .. batch, detector) == 1 then
          Schedule.settle(c, batch, detector, "excluded", reason)
        end
      end
      for detector, reason in pairs(superseded) do
        if (same or added[detector]) and redis.call("SISMEMBER", P .. "waiting:" .. batch, detector) == 1 then
          redis.call("HSET", P .. "reasons:" .. batch, detector, "superseded|" .. reason)
          redis.call("SREM", P .. "unsettled:" .. batch, detector)
        end
      end
      started, queued, unexpected = arrive(c, batch, raws)
    end
    Timers.touch(c, batch)
    Schedule.schedule_gather(c, batch)
    local class = Queues.is_current(c, options.pool, Leases.make_score(tostring(options.forced), options.order))
        and "current"
      or "backlog"
    return { created and 1 or 0, started, queued, unexpected, class }
  end
)

-- arrive: Takes batch, raws (JSON). Returns the number of enqueued jobs; -1 for an unknown batch.
Register.adding("arrive", function(c, batch, raws_json)
  if redis.call("EXISTS", c.P .. "batch:" .. batch) == 0 then
    return -1
  end
  local started, queued = arrive(c, batch, cjson.decode(raws_json))
  Timers.touch(c, batch)
  return started + queued
end)

-- settle: Takes batch, state (quarantined, excluded, superseded), reasons (JSON). Detectors that run or are settled
-- stay as they are, except that a deferred one can be quarantined. Returns how many were settled; -1 for an unknown batch.
Register.freeing("settle", function(c, batch, new_state, reasons_json)
  local settled = 0
  local P = c.P
  local fields = Base.read_batch(c, batch, "pool", "order")
  if not fields.pool then
    return -1
  end
  for detector, reason in pairs(cjson.decode(reasons_json)) do
    local job = Base.make_job_id(batch, detector)
    local _, _, _, _, state = Leases.read_detector_lease(c, batch, detector)
    local is_open = redis.call("SISMEMBER", P .. "unsettled:" .. batch, detector) == 1
      or (new_state == "quarantined" and Schedule.is_deferred(redis.call("HGET", P .. "reasons:" .. batch, detector)))
    if state ~= "held" and is_open then
      if new_state == "superseded" then
        if Queues.unqueue(c, job, fields.pool, detector) == 1 then
          Placement.distribute_jobs(c, batch, { detector }, fields.pool, fields.order * 2, 0)
        end
        redis.call("HSET", P .. "reasons:" .. batch, detector, "superseded|" .. reason)
        redis.call("SREM", P .. "unsettled:" .. batch, detector)
      else
        Queues.unqueue(c, job, fields.pool, detector)
        Timers.clear_timer(c, "R" .. job)
        Schedule.settle(c, batch, detector, new_state, reason)
      end
      settled = settled + 1
    end
  end
  Timers.touch(c, batch)
  Schedule.schedule_gather(c, batch)
  return settled
end)

-- expect: Takes batch, expected (JSON list). Set the expected detectors once they are known, or reduce them after a
-- partial read-out. Detectors whose raw has arrived stay expected. Returns their number; -1 for an unknown batch.
Register.freeing("expect", function(c, batch, expected_json)
  local wanted = {}
  local P = c.P
  if redis.call("EXISTS", P .. "batch:" .. batch) == 0 then
    return -1
  end
  for _, detector in ipairs(decode_detector_list(expected_json)) do
    wanted[detector] = true
    if redis.call("SADD", P .. "expected:" .. batch, detector) == 1 then
      redis.call("SADD", P .. "unsettled:" .. batch, detector)
      redis.call("SADD", P .. "waiting:" .. batch, detector)
    end
  end
  for _, detector in ipairs(redis.call("SMEMBERS", P .. "waiting:" .. batch)) do
    if not wanted[detector] then
      redis.call("SREM", P .. "waiting:" .. batch, detector)
      redis.call("SREM", P .. "expected:" .. batch, detector)
      redis.call("SREM", P .. "unsettled:" .. batch, detector)
      if redis.call("HDEL", P .. "reasons:" .. batch, detector) == 1 then
        Schedule.request_regather(c, batch)
      end
    end
  end
  redis.call("HSET", P .. "batch:" .. batch, "final", 1)
  Timers.touch(c, batch)
  Schedule.schedule_gather(c, batch)
  return redis.call("SCARD", P .. "expected:" .. batch)
end)

-- End a job that is too old. If the summary has waited for it, it is listed among the failed jobs, and can be retried.
local function expire_job(c, batch, detector)
  if redis.call("SISMEMBER", c.P .. "unsettled:" .. batch, detector) == 1 then
    local failure =
      { code = "dropped", message = "it was dropped from the backlog unprocessed, because it was too old" }
    if redis.call("HEXISTS", c.P .. "attempts:" .. batch, "away:" .. detector) == 1 then
      failure = { code = "unavailable", message = "its raw or a store was unavailable until the job expired" }
    end
    Leases.give_up_job(c, batch, detector, cjson.encode(failure))
  else
    Schedule.settle(c, batch, detector, "superseded", Base.EXPIRED_CODE)
  end
end

-- Remove unprocessed jobs from the backlog because they are too old. Returns their number.
function Batches.expire_backlog(c, batch)
  local P, expired = c.P, 0
  local pool = redis.call("HGET", P .. "batch:" .. batch, "pool")
  if not pool then
    return 0
  end
  for _, detector in ipairs(redis.call("SMEMBERS", P .. "expected:" .. batch)) do
    local job = Base.make_job_id(batch, detector)
    local queued = Queues.unqueue(c, job, pool, detector) + redis.call("ZREM", P .. "timers", "R" .. job)
    if queued > 0 then
      expire_job(c, batch, detector)
      expired = expired + 1
    end
  end
  if expired > 0 then
    Base.count(c, "expired", expired)
    Schedule.schedule_gather(c, batch)
    Trimming.trim_batch(c, batch)
  end
  return expired
end

-- Delete all keys of a batch at once.
function Batches.delete_batch(c, batch)
  local P = c.P
  Batches.expire_backlog(c, batch)
  for _, detector in ipairs(redis.call("HKEYS", P .. "leases:" .. batch)) do
    local token, id, class, _, state = Leases.read_detector_lease(c, batch, detector)
    if state == "held" then
      Leases.end_lease(c, batch, detector, token, id, class, "expired")
    end
  end
  redis.call("ZREM", P .. "gathers", batch)
  redis.call("ZREM", P .. "recent", batch)
  Timers.clear_timer(c, "X" .. batch)
  Timers.clear_timer(c, "H" .. batch)
  Timers.clear_timer(c, "G" .. batch)
  for _, name in ipairs({
    "batch:",
    "expected:",
    "waiting:",
    "unsettled:",
    "finished:",
    "reasons:",
    "raws:",
    "metrics:",
    "attempts:",
    "leases:",
  }) do
    redis.call("DEL", P .. name .. batch)
  end
end

return Batches
