-- Trimming: the job queue holds work, and the results store holds the history.
--
-- The entries of ended jobs are nearly all of a batch's memory. The metrics and attempts go with its last summary, and all
-- entries go once it is no longer among the newest batches. It keeps the sets by which a late raw gets its summary and a
-- duplicate is recognised.

local Base = require("base")
local Leases = require("leases")
local Schedule = require("schedule")

local Trimming = {}

local N_NEWEST_BATCHES = 64 -- as many as a display reads at its start
local FINISHED_TTL_MS = 24 * 3600000 -- one day, so that the memory is level from the second night on

-- The order of the newest exposure that a pool has had, however long ago.
function Trimming.read_last_order(c, pool)
  return tonumber(string.match(c.control["newest:" .. pool] or "", "^%d+") or 0)
end

-- Whether a batch is one of the last that were enqueued, or is of the newest exposure.
function Trimming.is_among_newest(c, batch)
  local rank = redis.call("ZREVRANK", c.P .. "recent", batch)
  if rank and rank < N_NEWEST_BATCHES then
    return true
  end
  local fields = Base.read_batch(c, batch, "pool", "order")
  return tonumber(fields.order) == Trimming.read_last_order(c, fields.pool)
end

-- Returns the detectors whose jobs have ended for good, and whether any other may still get a result: one that is
-- unsettled, deferred, quarantined or failed.
local function list_ended_detectors(c, batch)
  local ended = redis.call("SMEMBERS", c.P .. "finished:" .. batch)
  local is_open = redis.call("SCARD", c.P .. "unsettled:" .. batch) > 0

  local reasons = redis.call("HGETALL", c.P .. "reasons:" .. batch)
  for i = 1, #reasons, 2 do
    local detector, reason = reasons[i], reasons[i + 1]
    if Schedule.has_expired(reason) then
      ended[#ended + 1] = detector
    elseif not string.find(reason, "^excluded") then
      is_open = true
    end
  end
  return ended, is_open
end

local function delete_job_entries(c, batch, detectors)
  redis.call("DEL", c.P .. "metrics:" .. batch)
  Base.call_many("HDEL", c.P .. "attempts:" .. batch, detectors)
end

-- Without its lease, a completion that is repeated after a lost reply is refused. Its first call still counts.
local function delete_leases(c, batch, detectors)
  local _, last_ms = Leases.summarise_leases(c, batch)
  redis.call("HSET", c.P .. "batch:" .. batch, "last_ms", string.format("%.0f", last_ms))
  Base.call_many("HDEL", c.P .. "leases:" .. batch, detectors)
end

local function has_current_summary(c, batch)
  local fields = Base.read_batch(c, batch, "version", "gathering", "gathered_n")
  local is_pending = fields.version == "0" or fields.gathering == "1" or redis.call("ZSCORE", c.P .. "gathers", batch)
  return not is_pending and not Schedule.has_new_outcomes(c, batch, tonumber(fields.gathered_n), nil)
end

-- Free what a batch no longer needs. Call this when it leaves the newest ones, and whenever its work may have ended.
function Trimming.trim_batch(c, batch)
  local pool = redis.call("HGET", c.P .. "batch:" .. batch, "pool")
  if not pool then
    return
  end

  local ended, is_open = list_ended_detectors(c, batch)
  local is_finished = not is_open and has_current_summary(c, batch)
  local is_old = not Trimming.is_among_newest(c, batch)
  if is_finished or is_old then
    delete_job_entries(c, batch, ended)
  end
  if is_old then
    delete_leases(c, batch, ended)
    Base.call_many("HDEL", c.P .. "raws:" .. batch, ended) -- not sooner, because a script may poll for the raws of a new exposure
  end

  -- A request's batch may be read until its answer, and a build is repeated in its batch if its calibs come late.
  local may_expire_early = string.find(batch, "^prompt%.") and pool ~= Base.BUILD_POOL
  if is_finished and is_old and may_expire_early then
    redis.call("ZADD", c.P .. "timers", "LT", c.now + FINISHED_TTL_MS, "B" .. batch)
  end
end

-- Trim the batch that a new one has displaced from the newest ones.
function Trimming.trim_displaced_batch(c)
  local displaced = redis.call("ZREVRANGE", c.P .. "recent", N_NEWEST_BATCHES, N_NEWEST_BATCHES)[1]
  if displaced then
    Trimming.trim_batch(c, displaced)
  end
end

return Trimming
