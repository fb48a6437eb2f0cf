-- Set and clear timers. due_timers.lua runs them.

local Base = require("base")

local Timers = {}

function Timers.set_timer(c, timer, when)
  redis.call("ZADD", c.P .. "timers", when, timer)
  if redis.call("ZRANGE", c.P .. "timers", 0, 0)[1] == timer then
    Base.wake(c, "keeper_wake") -- this is now the earliest timer, so the process that runs the timers must wake sooner
  end
end

-- Set timers of one kind for several jobs to the same time.
function Timers.set_job_timers(c, letter, jobs, when)
  local entries = {}
  for i, job in ipairs(jobs) do
    entries[2 * i - 1], entries[2 * i] = when, letter .. job
  end
  Base.call_many("ZADD", c.P .. "timers", entries)
  local first = redis.call("ZRANGE", c.P .. "timers", 0, 0)[1]
  if string.sub(first, 1, 1) == letter then
    for _, job in ipairs(jobs) do
      if first == letter .. job then
        Base.wake(c, "keeper_wake")
      end
    end
  end
end

function Timers.clear_timer(c, timer)
  redis.call("ZREM", c.P .. "timers", timer)
end

-- All keys of a batch expire together, ttl after its last change.
function Timers.touch(c, batch)
  local ttl = redis.call("HGET", c.P .. "batch:" .. batch, "ttl_ms")
  if ttl then
    redis.call("ZADD", c.P .. "timers", c.now + ttl, "B" .. batch)
  end
end

-- Set the time when jobs queued now leave the backlog.
function Timers.reset_backlog_expiry(c, batch)
  local age_ms = redis.call("HGET", c.P .. "batch:" .. batch, "backlog_age_ms")
  redis.call("ZADD", c.P .. "timers", c.now + age_ms, "X" .. batch)
end

return Timers
