-- The work ahead of a new exposure.

local Base = require("base")
local Marks = require("marks")
local Register = require("register")

-- load: Takes pool, pipeline. Returns the number of workers of the pool, of those with current jobs, of those with
-- backlog jobs, of waiting current jobs, and the mean time of a job of the pipeline (ms), or '' if none has run yet.
Register.reading("load", function(c, pool, pipeline)
  local P, workers, current, backlog = c.P, 0, 0, 0
  for _, id in ipairs(redis.call("ZRANGE", P .. "workers", 0, -1)) do
    local fields = Base.read_fields(P .. "worker:" .. id, "pools", "state", "class", "is_resting")
    if Base.has_item(fields.pools, pool) and fields.state ~= "silent" and not fields.is_resting then
      workers = workers + 1
      if fields.state == "busy" and fields.class == "current" then
        current = current + 1
      elseif fields.state == "busy" then
        backlog = backlog + 1
      end
    end
  end
  local waiting = Marks.count_queued_jobs(c, pool)
  return { workers, current, backlog, waiting, redis.call("HGET", P .. "costs", pipeline) or "" }
end)
