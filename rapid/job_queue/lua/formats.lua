-- Formats: rebuilding the job queue of an older version.
-- Only these functions and those that read the clock run on another format; see rapid/job_queue/rebuild.py. The steps of
-- a rebuild do nothing once it has ended, so that several heads may rebuild at the same time.

local Base = require("base")
local Register = require("register")

local function register_rebuilding(name, step)
  Register.for_any_format(name, { "allow-oom" }, function(c, ...)
    if Register.read_format(c) >= FORMAT then
      return 0
    end
    if tonumber(redis.call("HGET", c.P .. "leader", "until_ms") or "0") > c.now then
      return Base.refused("format", "the head of an older version still leads: stop all roles of that version")
    end
    step(c, ...)
    return 1
  end)
end

-- format: Returns the format of the job queue.
Register.for_any_format("format", { "no-writes" }, function(c)
  return Register.read_format(c)
end)

-- check_format: Does nothing but fail, like every other function, if the job queue has another format.
Register.reading("check_format", function(_)
  return 1
end)

-- rebuild_delete: Takes keys without their prefix.
register_rebuilding("rebuild_delete", function(c, ...)
  for _, name in ipairs({ ... }) do
    redis.call("UNLINK", c.P .. name)
  end
end)

-- rebuild_replace: Takes key without its prefix, its new value. A key that has expired meanwhile stays deleted.
register_rebuilding("rebuild_replace", function(c, name, value)
  redis.call("SET", c.P .. name, value, "XX", "KEEPTTL")
end)

-- rebuild_finish: Gives the job queue this format. Of the key control, the worker mode and the clock remain.
register_rebuilding("rebuild_finish", function(c)
  for field in pairs(c.control) do
    if field ~= "mode" and not string.find(field, "^clock_") then
      redis.call("HDEL", c.P .. "control", field)
    end
  end
  redis.call("HSET", c.P .. "control", "format", FORMAT)
  redis.call("DEL", c.P .. "leader")
end)
