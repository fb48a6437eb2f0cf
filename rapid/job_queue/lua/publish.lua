-- Leader election of the publish processes.
-- It uses the server's real time, because outside readers do not know a replay's clock.

local Register = require("register")

-- publish_lead: Takes process id, ttl_ms. Acquires or renews the lease on publishing. Returns whether the caller holds it,
-- and its remaining time (ms).
Register.freeing("publish_lead", function(c, process, ttl_ms)
  local P = c.P
  local holder = redis.call("GET", P .. "publish_lead")
  if holder and holder ~= process then
    return { 0, math.max(redis.call("PTTL", P .. "publish_lead"), 1) }
  end
  redis.call("SET", P .. "publish_lead", process, "PX", ttl_ms)
  redis.call("DEL", P .. "publish_lead_wake")
  return { 1, tonumber(ttl_ms) }
end)

-- publish_resign: Takes process id. Releases the lease, and wakes a standby process.
Register.freeing("publish_resign", function(c, process)
  local P = c.P
  if redis.call("GET", P .. "publish_lead") ~= process then
    return 0
  end
  redis.call("DEL", P .. "publish_lead")
  redis.call("LPUSH", P .. "publish_lead_wake", "1")
  redis.call("PEXPIRE", P .. "publish_lead_wake", 60000)
  return 1
end)
