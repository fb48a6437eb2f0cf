-- When a batch is to be gathered.

local Base = require("base")
local Timers = require("timers")

local Schedule = {}

function Schedule.gather_at(c, batch, when)
  redis.call("ZADD", c.P .. "gathers", when, batch)
  if redis.call("ZRANGE", c.P .. "gathers", 0, 0)[1] == batch then
    Base.wake(c, "gather_wake")
  end
end

function Schedule.is_complete(c, batch, final)
  return final == "1" and redis.call("SCARD", c.P .. "unsettled:" .. batch) == 0
end

-- Whether a detector's entry among the reasons says that its job has expired.
function Schedule.has_expired(reason)
  return reason == "superseded|" .. Base.EXPIRED_CODE
end

-- Whether a detector's entry among the reasons says that its job is left for the backlog, and has not expired there.
function Schedule.is_deferred(reason)
  return reason and string.sub(reason, 1, 10) == "superseded" and not Schedule.has_expired(reason)
end

-- Whether detectors that were deferred to the backlog may still give results, each of which would trigger a new summary.
function Schedule.has_deferred_detectors(c, batch)
  for _, reason in ipairs(redis.call("HVALS", c.P .. "reasons:" .. batch)) do
    if Schedule.is_deferred(reason) then
      return true
    end
  end
  return false
end

-- The deferred detectors whose raws have not arrived. The first summary does not wait for them, but a later one misses them.
function Schedule.list_deferred_without_raws(c, batch)
  local waiting, found = redis.call("SMEMBERS", c.P .. "waiting:" .. batch), {}
  for i, reason in pairs(Base.query_many("HMGET", c.P .. "reasons:" .. batch, waiting)) do
    if Schedule.is_deferred(reason) then
      found[#found + 1] = waiting[i]
    end
  end
  return found
end

-- Whether a detector has ended, with or without a result, since the summary with these counts. The finished set only grows,
-- so its size shows a change. n_reasons is nil if the summary is from before a loss of the data.
function Schedule.has_new_outcomes(c, batch, n_finished, n_reasons)
  return redis.call("SCARD", c.P .. "finished:" .. batch) ~= n_finished
    or (n_reasons ~= nil and redis.call("HLEN", c.P .. "reasons:" .. batch) > n_reasons)
end

-- The time of a batch's first summary: when it is complete, soon after its first result, or at its deadline.
local function find_first_gather_time(c, fields, complete)
  if complete then
    return c.now
  end
  if fields.first_ms then
    return math.min(fields.first_ms + fields.gather_ms, tonumber(fields.deadline_ms))
  end
  return fields.deadline_ms
end

-- Whether the last summary of a batch is out of date.
local function needs_regather(c, batch, fields, complete)
  local has_become_complete = complete and fields.gathered_open == "1" -- builds and requests wait for that
  local has_awaited_raws = fields.awaits_raws == "1" -- its verdict is provisional, even if they never come
  return has_become_complete
    or has_awaited_raws
    or Schedule.has_new_outcomes(c, batch, tonumber(fields.gathered_n), tonumber(fields.gathered_reasons or ""))
    or #Schedule.list_deferred_without_raws(c, batch) > 0
end

-- The time of a later summary. While more results may come, it waits for them, so that they share one summary.
local function choose_regather_time(c, batch, fields, complete)
  if complete and not Schedule.has_deferred_detectors(c, batch) then
    return c.now
  end
  if fields.regather_at then
    return fields.regather_at
  end

  local due = (fields.first_ms or c.now) + fields.regather_ms
  if due <= c.now then
    due = c.now + fields.regather_ms
  end
  redis.call("HSET", c.P .. "batch:" .. batch, "regather_at", due) -- so that it stays due if its gatherer dies
  return due
end

-- Set the gather timer of a batch after any change of its sets of detectors.
function Schedule.schedule_gather(c, batch)
  local fields = Base.read_batch(
    c,
    batch,
    "gathering",
    "version",
    "final",
    "first_ms",
    "gather_ms",
    "deadline_ms",
    "regather_ms",
    "regather_at",
    "gathered_n",
    "gathered_reasons",
    "gathered_open",
    "awaits_raws"
  )
  if not fields.version or fields.gathering == "1" then
    return -- unknown batch, or a gather is running, which sets the timer at its end
  end

  local complete = Schedule.is_complete(c, batch, fields.final)
  if fields.version == "0" then
    Schedule.gather_at(c, batch, find_first_gather_time(c, fields, complete))
  elseif needs_regather(c, batch, fields, complete) then
    Schedule.gather_at(c, batch, choose_regather_time(c, batch, fields, complete))
  else
    redis.call("ZREM", c.P .. "gathers", batch)
  end
end

-- Call this after a detector's result. It reschedules the gather only if the result can change its time, which is rare.
function Schedule.reschedule_after_result(c, batch)
  local fields = Base.read_batch(c, batch, "first_ms", "version", "final")
  local is_first = not fields.first_ms
  if is_first then
    redis.call("HSET", c.P .. "batch:" .. batch, "first_ms", c.now)
    Timers.touch(c, batch)
  end
  if is_first or fields.version ~= "0" or Schedule.is_complete(c, batch, fields.final) then
    Schedule.schedule_gather(c, batch)
  end
end

-- Ask for a new summary after a change that has_new_outcomes() cannot count, even if a gather is running.
function Schedule.request_regather(c, batch)
  redis.call("HSET", c.P .. "batch:" .. batch, "gathered_reasons", -1, "gather_reasons", -1)
end

-- End a detector without a result.
function Schedule.settle(c, batch, detector, state, reason)
  local had_reason = redis.call("HSET", c.P .. "reasons:" .. batch, detector, state .. "|" .. (reason or "")) == 0
  if had_reason and state ~= "superseded" then -- a deferred detector is lost
    Schedule.request_regather(c, batch)
  end
  redis.call("SREM", c.P .. "waiting:" .. batch, detector)
  redis.call("SREM", c.P .. "unsettled:" .. batch, detector)
end

return Schedule
