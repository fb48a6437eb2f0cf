-- Gathers, which combine the results of a batch's detectors into a summary.

local Base = require("base")
local Leases = require("leases")
local Marks = require("marks")
local Queues = require("queues")
local Register = require("register")
local Schedule = require("schedule")
local Timers = require("timers")
local Trimming = require("trimming")

local Gathers = {}

-- A consistent snapshot of a batch, as lists of detectors and flat hashes, which replies.py decodes; and its fields.
function Gathers.read_batch_state(c, batch)
  local P, values = c.P, {}
  local names = {
    "spec",
    "info",
    "pool",
    "posted_ms",
    "first_ms",
    "last_ms",
    "version",
    "gathering",
    "final",
    "gathered_n",
    "order",
    "forced",
  }
  local fields = Base.read_batch(c, batch, unpack(names))
  if not fields.spec then
    return nil
  end
  local running, last_ms = Leases.summarise_leases(c, batch)
  fields.last_ms = fields.first_ms and string.format("%.0f", math.max(last_ms, tonumber(fields.first_ms)))
  for i, name in ipairs(names) do
    values[i] = fields[name] or ""
  end
  values[#values + 1] = Queues.is_current(c, fields.pool, Leases.make_score(fields.forced, fields.order)) and "current"
    or "backlog"
  local state = {
    batch,
    values,
    redis.call("SMEMBERS", P .. "expected:" .. batch),
    redis.call("SMEMBERS", P .. "waiting:" .. batch),
    running,
    redis.call("SMEMBERS", P .. "finished:" .. batch),
    redis.call("HGETALL", P .. "reasons:" .. batch),
    redis.call("HGETALL", P .. "metrics:" .. batch),
  }
  return state, fields
end

-- state: Takes batch. Empty list if unknown.
Register.reading("state", function(c, batch)
  return Gathers.read_batch_state(c, batch) or {}
end)

-- batches: Takes n. Ids of the batches posted last, newest first.
Register.reading("batches", function(c, n)
  return redis.call("ZREVRANGE", c.P .. "recent", 0, n - 1)
end)

local function gather_held(c, batch, token)
  local fields = Base.read_batch(c, batch, "gather_token", "gathering")
  return fields.gather_token == token and fields.gathering == "1"
end

-- renew_gather: Takes batch, token, lease_ms in real time, as claim_gather returned it, and optionally the time that the
-- summary may take (ms)
Register.freeing("renew_gather", function(c, batch, token, lease_ms, allowed_ms_or_nil)
  if not gather_held(c, batch, token) then
    Base.count(c, "refused")
    return Base.refused("lease_lost", "gather of " .. batch)
  end
  redis.call("ZADD", c.P .. "timers", c.now + lease_ms * c.rate, "G" .. batch)
  if allowed_ms_or_nil then
    redis.call("HSET", c.P .. "batch:" .. batch, "allowed_ms", allowed_ms_or_nil)
  end
  return 1
end)

local OLD_NIGHT_TTL_MS = 600000

-- Processing an archive of old raws must not fill the server's memory. So a batch of an earlier night expires soon if all
-- its detectors have results.
local function expire_soon_if_old(c, batch)
  local P = c.P
  local fields = Base.read_batch(c, batch, "pool", "order")
  local newest = Trimming.read_last_order(c, fields.pool)
  local is_old = math.floor(fields.order * 2 / Base.SCORES_PER_NIGHT) < math.floor(newest * 2 / Base.SCORES_PER_NIGHT)
  if
    is_old
    and string.sub(batch, 1, 7) == "prompt."
    and redis.call("SCARD", P .. "finished:" .. batch) == redis.call("SCARD", P .. "expected:" .. batch)
  then
    redis.call("ZADD", P .. "timers", "LT", c.now + OLD_NIGHT_TTL_MS, "B" .. batch)
  end
end

-- complete_gather: Takes batch, token, data (JSON) for the event, 1 if the summary awaits raws. Returns the version.
Register.freeing("complete_gather", function(c, batch, token, event_data, awaits_raws_or_nil)
  local key = c.P .. "batch:" .. batch
  if not gather_held(c, batch, token) then
    local fields = Base.read_fields(key, "gather_done", "version")
    if fields.gather_done == token then
      return tonumber(fields.version) -- a repeated call: the first reply was lost
    end
    Base.count(c, "refused")
    return Base.refused("lease_lost", "gather of " .. batch)
  end
  Timers.clear_timer(c, "G" .. batch)
  Base.write_fields(key, {
    gathering = 0,
    gather_done = token,
    gathered_n = redis.call("HGET", key, "gather_n"),
    gathered_open = redis.call("HGET", key, "gather_open") or 0,
    gather_failures = 0,
    gather_away = 0,
    gathered_reasons = redis.call("HGET", key, "gather_reasons") or "",
    awaits_raws = awaits_raws_or_nil or 0,
  })
  redis.call("HDEL", key, "regather_at", "due_since", "allowed_ms")
  Marks.note_summary(c)
  local version = redis.call("HINCRBY", key, "version", 1)
  Base.count(c, "gathers")
  Base.emit(c, "summary_ready", batch, nil, event_data)
  Timers.touch(c, batch)
  expire_soon_if_old(c, batch)
  Schedule.schedule_gather(c, batch)
  Trimming.trim_batch(c, batch)
  return version
end)

-- Requeue a failed gather. max_failures 0 means that a store is unavailable: retry with backoff until it succeeds.
function Gathers.return_gather(c, batch, error_json, wait_ms, max_failures)
  local key = c.P .. "batch:" .. batch
  Timers.clear_timer(c, "G" .. batch)
  redis.call("HSET", key, "gathering", 0, "allowed_ms", 0)
  Marks.note_failure(c, "")
  if max_failures == 0 then
    local n = redis.call("HINCRBY", key, "gather_away", 1)
    Schedule.gather_at(
      c,
      batch,
      c.now + math.min(Base.INITIAL_BACKOFF_MS * 2 ^ math.min(n - 1, 10), Base.MAX_BACKOFF_MS)
    )
    return "queued"
  end
  local failures = redis.call("HINCRBY", key, "gather_failures", 1)
  Base.count(c, "gathers_failed")
  if failures >= max_failures then
    redis.call("HDEL", key, "due_since")
    Leases.add_dead_letter(c, batch .. ".gather", batch, "", error_json, failures, "", redis.call("HGET", key, "spec"))
    return "dead"
  end
  if wait_ms > 0 then
    Schedule.gather_at(c, batch, c.now + wait_ms * failures * failures)
  else
    Schedule.schedule_gather(c, batch)
  end
  return "queued"
end

-- fail_gather: Takes batch, token, error (JSON), wait_ms, max_failures. The backoff grows with each failure.
Register.freeing("fail_gather", function(c, batch, token, error_json, wait_ms, max_failures)
  if not gather_held(c, batch, token) then
    Base.count(c, "refused")
    return Base.refused("lease_lost", "gather of " .. batch)
  end
  return Gathers.return_gather(c, batch, error_json, wait_ms + 0, max_failures + 0)
end)

return Gathers
