-- The workers that take jobs, and the record of their outcomes, from which the leading head judges them.

local Base = require("base")

local Roster = {}

local MAX_OUTCOMES = 4000 -- about twenty exposures of LSSTCam

-- Count a worker among those that take the jobs of its pools. Those that rest or are silent are not counted.
function Roster.enlist(c, worker)
  if worker.is_active then
    return
  end
  worker.is_active = true
  redis.call("HSET", c.P .. "worker:" .. worker.id, "is_active", 1)
  for _, pool in ipairs(worker.pools) do
    redis.call("ZADD", c.P .. "active:" .. pool, worker.pinned and 1 or 0, worker.id)
    redis.call("HINCRBY", c.P .. "nodes:" .. pool, worker.host, 1)
    if redis.call("ZCARD", c.P .. "active:" .. pool) == 1 then
      Base.set_mark(c, "_since:" .. pool)
    end
  end
end

function Roster.delist(c, worker)
  if not worker.is_active then
    return
  end
  worker.is_active = false
  redis.call("HDEL", c.P .. "worker:" .. worker.id, "is_active")
  for _, pool in ipairs(worker.pools) do
    redis.call("ZREM", c.P .. "active:" .. pool, worker.id)
    if redis.call("HINCRBY", c.P .. "nodes:" .. pool, worker.host, -1) <= 0 then
      redis.call("HDEL", c.P .. "nodes:" .. pool, worker.host)
    end
  end
end

-- Whether other workers may take all jobs of a worker. Any can stand in for a pinned one, but none of those serves the
-- common queue.
function Roster.has_substitutes(c, worker)
  for _, pool in ipairs(worker.pools) do
    if redis.call("ZCOUNT", c.P .. "active:" .. pool, 0, worker.pinned and 1 or 0) <= (worker.is_active and 1 or 0) then
      return false
    end
  end
  return true
end

-- The key of the idle workers of a pool, among which a worker waits.
function Roster.parked_key(c, pool, is_pinned)
  return c.P .. "parked:" .. pool .. (is_pinned and ":pinned" or "")
end

function Roster.park(c, worker)
  redis.call("HSET", c.P .. "worker:" .. worker.id, "state", "parked")
  for _, pool in ipairs(worker.pools) do
    redis.call("ZADD", Roster.parked_key(c, pool, worker.pinned), "NX", c.now, worker.id)
  end
end

function Roster.unpark(c, worker)
  for _, pool in ipairs(worker.pools) do
    redis.call("ZREM", Roster.parked_key(c, pool, worker.pinned), worker.id)
  end
end

-- Store an outcome. For its fields, see rapid/job_queue/outcomes.py.
function Roster.record_outcome(c, kind, id, fields)
  fields.kind, fields.worker, fields.at_ms = kind, id, c.now
  redis.call("XADD", c.P .. "outcomes", "MAXLEN", "~", MAX_OUTCOMES, "*", unpack(Base.flatten(fields)))
end

return Roster
