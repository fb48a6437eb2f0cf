-- What follows from a change of the worker mode.

local Base = require("base")
local Placement = require("placement")
local Queues = require("queues")

local Modes = {}

local function serve_all(c)
  for _, pool in ipairs(redis.call("SMEMBERS", c.P .. "pools")) do
    Base.set_mark(c, "_since:" .. pool) -- The backlog may not have counted as waiting.
    Placement.serve_common_queue(c, pool)
  end
end

-- Distribute the jobs that the new worker mode allows, and offer workers the jobs in their own queues again.
function Modes.serve_after_mode_change(c)
  serve_all(c)
  if c.mode ~= "waiting" then
    -- serve_common_queue() does not serve pinned workers and those with jobs of their own: make them claim again.
    for _, id in ipairs(redis.call("ZRANGE", c.P .. "workers", 0, -1)) do
      if
        redis.call("HGET", c.P .. "worker:" .. id, "state") == "parked"
        and redis.call("EXISTS", c.P .. "wake:" .. id) == 0
      then
        Queues.send_to_worker(c, id, "")
      end
    end
  end
end

return Modes
