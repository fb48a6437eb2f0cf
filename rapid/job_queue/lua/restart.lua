-- Restarting workers.

local Base = require("base")
local Register = require("register")

-- restart_workers: Takes pool, or '' for all; optionally a single worker. Returns how many workers will restart.
Register.freeing("restart_workers", function(c, pool, worker_or_nil)
  local n_ordered = 0
  local P = c.P
  for _, id in ipairs(redis.call("ZRANGE", P .. "workers", 0, -1)) do
    local pools = redis.call("HGET", P .. "worker:" .. id, "pools")
    local serves = pools and (pool == "" or Base.has_item(pools, pool))
    if serves and (not worker_or_nil or worker_or_nil == id) then
      redis.call("DEL", P .. "restart:" .. id)
      redis.call("LPUSH", P .. "restart:" .. id, "1")
      redis.call("PEXPIRE", P .. "restart:" .. id, Base.WAKE_TTL_MS)
      n_ordered = n_ordered + 1
    end
  end
  Base.count(c, "restarts_ordered", n_ordered)
  return n_ordered
end)
