-- Reprocessing of detectors, and recovery of lost results.

local Base = require("base")
local Batches = require("batches")
local Handover = require("handover")
local Leases = require("leases")
local Marks = require("marks")
local Placement = require("placement")
local Queues = require("queues")
local Register = require("register")
local Schedule = require("schedule")
local Timers = require("timers")

local Redo = {}

-- Delete the final state of a detector, and make the leases of earlier workers invalid.
local function reset_detector(c, batch, detector, uri)
  local P = c.P
  if redis.call("SREM", P .. "finished:" .. batch, detector) == 1 then
    Base.count(c, "results_replaced")
  end
  redis.call("HDEL", P .. "metrics:" .. batch, detector)
  redis.call("HDEL", P .. "reasons:" .. batch, detector)
  redis.call("HDEL", P .. "attempts:" .. batch, detector)
  Handover.forget_failures(c, batch, detector)
  redis.call("DEL", P .. "dead:" .. Base.make_job_id(batch, detector))
  redis.call("ZREM", P .. "dead", Base.make_job_id(batch, detector))
  redis.call("HDEL", P .. "leases:" .. batch, detector)
  redis.call("HSET", P .. "raws:" .. batch, detector, uri)
  redis.call("SADD", P .. "unsettled:" .. batch, detector)
end

-- Take a job from its queue, its timer or its worker. Returns whether there was one.
local function withdraw_job(c, batch, detector, pool)
  local job = Base.make_job_id(batch, detector)
  local token, id, class, _, state = Leases.read_detector_lease(c, batch, detector)
  if state == "held" then
    Leases.end_lease(c, batch, detector, token, id, class, "expired")
    return true
  end
  return Queues.unqueue(c, job, pool, detector) + redis.call("ZREM", c.P .. "timers", "R" .. job) > 0
end

-- Queue detectors again, and request one new summary after them.
local function requeue_detectors(c, batch, detectors, pool, score)
  if #detectors > 0 then
    -- The finished set will have the same size as before, so its size alone would not show the change.
    redis.call("HSET", c.P .. "batch:" .. batch, "gathered_n", -1)
    redis.call("HDEL", c.P .. "batch:" .. batch, "regather_at")
    Marks.note_new_jobs(c, pool)
    Timers.reset_backlog_expiry(c, batch)
    Placement.distribute_jobs(c, batch, detectors, pool, score, 0)
    Placement.serve_common_queue(c, pool)
    Base.count(c, "redone", #detectors)
    Schedule.schedule_gather(c, batch)
  end
  Timers.touch(c, batch)
end

-- redo: Takes batch, raws (JSON: detector, URI). Detectors that have ended run again, as backlog, under new leases; all
-- others of the batch stay as they are, and one new summary follows. Nothing is done while a gather of the batch runs,
-- because it would mistake old results for new ones. Returns how many were queued; -1 for an unknown batch, -2 for one
-- that is being gathered.
Register.adding("redo", function(c, batch, raws_json)
  local P = c.P
  local fields = Base.read_batch(c, batch, "pool", "order", "gathering", "version")
  if not fields.pool then
    return -1
  end
  if fields.gathering == "1" then
    return -2
  end
  local detectors = {}
  for detector, uri in pairs(cjson.decode(raws_json)) do
    local reason = redis.call("HGET", P .. "reasons:" .. batch, detector)
    -- Ended without a result and in no queue: failed, cancelled by its requester, or too old for the backlog.
    local has_failed = reason
      and (
        string.sub(reason, 1, 6) == "failed"
        or string.sub(reason, 1, 8) == "excluded"
        or Schedule.has_expired(reason)
      )
    if has_failed or redis.call("SISMEMBER", P .. "finished:" .. batch, detector) == 1 then
      reset_detector(c, batch, detector, uri)
      detectors[#detectors + 1] = detector
    end
  end
  requeue_detectors(c, batch, detectors, fields.pool, fields.order * 2)
  return #detectors
end)

-- Run a finished job again, as backlog. Returns false while a gather of its batch runs.
function Redo.repeat_job(c, batch, detector, uri)
  local fields = Base.read_batch(c, batch, "pool", "order", "gathering")
  if fields.gathering == "1" then
    return false
  end
  reset_detector(c, batch, detector, uri)
  requeue_detectors(c, batch, { detector }, fields.pool, fields.order * 2)
  return true
end

-- fail_steps: Takes batch, detector, error (JSON). Lists a job among the failed ones, although it has a result.
Register.freeing("fail_steps", function(c, batch, detector, error_json)
  local raw, spec = redis.call("HGET", c.P .. "raws:" .. batch, detector), Base.read_batch(c, batch, "spec").spec
  if raw and spec then
    Leases.add_dead_letter(c, Base.make_job_id(batch, detector), batch, detector, error_json, 1, raw, spec)
  end
  return 1
end)

-- remove_outdated: Takes batch, revision of the raws or '', number of stored results that stay valid. Removes a batch that
-- was enqueued for an earlier revision, or for any, with its jobs and its dead letters. Returns the last version of a
-- summary that it has made or begun.
Register.freeing("remove_outdated", function(c, batch, revision, n_kept)
  local fields = Base.read_batch(c, batch, "spec", "pool", "version", "gathering")
  if not fields.spec or (cjson.decode(fields.spec).control.raw_revision or 0) >= (tonumber(revision) or math.huge) then
    return 0
  end

  for _, detector in ipairs(redis.call("SMEMBERS", c.P .. "expected:" .. batch)) do
    local job = Base.make_job_id(batch, detector)
    withdraw_job(c, batch, detector, fields.pool)
    redis.call("DEL", c.P .. "dead:" .. job)
    redis.call("ZREM", c.P .. "dead", job)
  end

  local n_replaced = redis.call("SCARD", c.P .. "finished:" .. batch) - n_kept
  Base.count(c, n_replaced < 0 and "finished" or "results_replaced", math.abs(n_replaced)) -- a stored result may be unreported
  Batches.delete_batch(c, batch)
  return fields.version + fields.gathering
end)

-- discard: Takes batch, detector or '' for all. Fails jobs that are queued, running or delayed. Returns their number.
Register.freeing("discard", function(c, batch, chosen_detector)
  local n_discarded = 0
  local pool = Base.read_batch(c, batch, "pool").pool
  for _, detector in ipairs(redis.call("SMEMBERS", c.P .. "expected:" .. batch)) do
    if (chosen_detector == "" or chosen_detector == detector) and withdraw_job(c, batch, detector, pool) then
      Schedule.settle(c, batch, detector, "failed", "an operator has discarded its job")
      Schedule.reschedule_after_result(c, batch)
      n_discarded = n_discarded + 1
    end
  end
  return n_discarded
end)

-- regather: Takes batch. Asks for a new summary, unless one is being made. Returns 0 for an unknown batch.
Register.freeing("regather", function(c, batch)
  local gathering = Base.read_batch(c, batch, "gathering").gathering
  if gathering == "0" then
    Schedule.request_regather(c, batch)
    Schedule.schedule_gather(c, batch)
  end
  return gathering and 1 or 0
end)

-- unread: Takes n. Ids of the batches, of the n posted last, with detectors that are quarantined or wait for a raw.
Register.reading("unread", function(c, n)
  local P, found = c.P, {}
  for _, batch in ipairs(redis.call("ZREVRANGE", P .. "recent", 0, n - 1)) do
    local is_unread = redis.call("SCARD", P .. "waiting:" .. batch) > 0
    for _, reason in ipairs(redis.call("HVALS", P .. "reasons:" .. batch)) do
      is_unread = is_unread or string.sub(reason, 1, 11) == "quarantined"
    end
    if is_unread then
      found[#found + 1] = batch
    end
  end
  return found
end)

-- restore: Takes batch, results (JSON: detector, metrics as JSON), version of the newest stored summary, and its number of
-- finished detectors. Restores results that Redis has lost with its last writes, so that it still lists their detectors as
-- quarantined or waiting for a raw. Also restores a lost summary version. Returns the number of restored detectors; -1 for
-- an unknown batch, -2 for one that is being gathered.
Register.freeing("restore", function(c, batch, results_json, version, n_finished)
  local detectors, metrics = {}, {}
  local P, key = c.P, c.P .. "batch:" .. batch
  local fields = Base.read_fields(key, "version", "gathering")
  if not fields.version then
    return -1
  end
  if fields.gathering == "1" then
    return -2
  end
  for detector, found in pairs(cjson.decode(results_json)) do
    local reason = redis.call("HGET", P .. "reasons:" .. batch, detector) or ""
    if
      string.sub(reason, 1, 11) == "quarantined" or redis.call("SISMEMBER", P .. "waiting:" .. batch, detector) == 1
    then
      detectors[#detectors + 1] = detector
      table.insert(metrics, detector)
      table.insert(metrics, found)
    end
  end
  if #detectors > 0 then
    Base.call_many("SREM", P .. "waiting:" .. batch, detectors)
    Base.call_many("SREM", P .. "unsettled:" .. batch, detectors)
    Base.call_many("HDEL", P .. "reasons:" .. batch, detectors)
    Base.call_many("SADD", P .. "finished:" .. batch, detectors)
    Base.call_many("HSET", P .. "metrics:" .. batch, metrics)
    redis.call("HSETNX", key, "first_ms", c.now)
  end
  local is_older = tonumber(version) > tonumber(fields.version)
  if is_older then
    redis.call("HSET", key, "version", version, "gathered_n", n_finished)
  end
  if is_older or #detectors > 0 then
    Timers.touch(c, batch)
    Schedule.schedule_gather(c, batch)
  end
  return #detectors
end)

return Redo
