-- Statistics of workers, for the display and the command line.

local Base = require("base")
local Leases = require("leases")
local Register = require("register")

-- tell_worker: Takes worker, resident memory of it and its payload processes [MB], its pools.
-- Returns whether the worker is registered. An unregistered one is still starting, and is listed as such for users.
Register.freeing("tell_worker", function(c, id, memory_mb, pools)
  local key, starting = c.P .. "worker:" .. id, c.P .. "starting"
  if redis.call("EXISTS", key) == 0 then -- a hash with only the memory would look like a worker
    if pools and pools ~= "" then
      redis.call("ZADD", starting, c.now, id .. " " .. pools)
      redis.call("PEXPIRE", starting, Base.STARTING_MS)
    end
    return 0
  end
  redis.call("HSET", key, "memory_mb", memory_mb)
  redis.call("ZREM", starting, id .. " " .. (pools or ""))
  return 1
end)

-- worker_facts: Returns JSON with the statistics of each worker that `status` leaves out.
Register.reading("worker_facts", function(c)
  local P, found = c.P, {}
  local pools = redis.call("SMEMBERS", P .. "pools")
  for _, id in ipairs(redis.call("ZRANGE", P .. "workers", 0, -1)) do
    local fields = Base.read_fields(P .. "worker:" .. id, "jobs", "memory_mb", "pinned")
    local stats = {
      is_restarting = redis.call("EXISTS", P .. "restart:" .. id) == 1,
      memory_mb = tonumber(fields.memory_mb or ""),
      n_own = 0,
    }
    local first = string.match(fields.jobs or "", "%S+")
    if first then
      local batch, detector = Base.split_job(first)
      local _, _, _, since = Leases.read_detector_lease(c, batch, detector)
      stats.since_ms = tonumber(since or "")
    end
    for _, pool in ipairs(pools) do
      stats.n_own = stats.n_own + redis.call("ZCARD", P .. "own:" .. pool .. ":" .. id)
      for detector in string.gmatch(fields.pinned or "", "%d+") do
        stats.n_own = stats.n_own + redis.call("ZCARD", P .. "pinned:" .. pool .. ":" .. detector)
      end
    end
    found[id] = stats
  end
  return next(found) and cjson.encode(found) or "{}"
end)
