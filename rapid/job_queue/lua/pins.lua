-- The claims of workers on detectors: pins, and reserved jobs.

local Base = require("base")
local Handover = require("handover")
local Placement = require("placement")
local Queues = require("queues")

local Pins = {}

-- Register a worker that processes only certain (pinned) detectors. Each detector has a list of its workers: ',w1,w2,'.
-- When the last of them is removed, the detector's jobs go back to the common queue.
function Pins.pin(c, worker)
  for _, pool in ipairs(worker.pools) do
    for _, detector in ipairs(worker.pinned or {}) do
      local pins = redis.call("HGET", c.P .. "pins:" .. pool, detector) or ","
      if not string.find(pins, "," .. worker.id .. ",", 1, true) then
        redis.call("HSET", c.P .. "pins:" .. pool, detector, pins .. worker.id .. ",")
      end
    end
    c.pools[pool] = nil
    if worker.pinned then
      -- Move the jobs that are already queued for its detectors to the queues of pinned detectors.
      for _, from in ipairs({ "queue:", "held:" }) do
        local entries = redis.call("ZRANGE", c.P .. from .. pool, 0, -1, "WITHSCORES")
        for i = 1, #entries, 2 do
          local _, detector = Base.split_job(entries[i])
          if Placement.pinned_to(c, pool, detector) then
            Queues.unqueue(c, entries[i], pool, detector)
            redis.call("ZADD", c.P .. "pinned:" .. pool .. ":" .. detector, entries[i + 1], entries[i])
          end
        end
      end
    end
  end
end

-- With is_resting, its detectors keep their entries, so that their jobs go to the handover queue.
function Pins.unpin(c, worker, is_resting)
  for _, pool in ipairs(worker.pools) do
    for _, detector in ipairs(worker.pinned or {}) do
      local pins = redis.call("HGET", c.P .. "pins:" .. pool, detector) or ","
      local from, to = string.find(pins, "," .. worker.id .. ",", 1, true)
      if from then
        pins = string.sub(pins, 1, from) .. string.sub(pins, to + 1)
      end
      if pins == "," and not is_resting then
        redis.call("HDEL", c.P .. "pins:" .. pool, detector)
      else
        redis.call("HSET", c.P .. "pins:" .. pool, detector, pins)
      end
      if pins == "," then
        local key = c.P .. "pinned:" .. pool .. ":" .. detector
        local entries = redis.call("ZRANGE", key, 0, -1, "WITHSCORES")
        for i = 1, #entries, 2 do
          if is_resting then
            Handover.hand_over(c, entries[i], pool, entries[i + 1])
          else
            redis.call("ZADD", c.P .. "queue:" .. pool, entries[i + 1], entries[i])
          end
        end
        redis.call("DEL", key)
      end
    end
    c.pools[pool] = nil
  end
end

-- Leave the jobs that are reserved for a worker to all others.
function Pins.release_own_jobs(c, id, pool)
  local P = c.P
  local own = P .. "own:" .. pool .. ":" .. id
  local entries = redis.call("ZRANGE", own, 0, -1, "WITHSCORES")
  for i = 1, #entries, 2 do
    redis.call("HDEL", P .. "owners:" .. pool, entries[i])
    if redis.call("ZREM", P .. "held:" .. pool, entries[i]) == 1 then
      redis.call("ZADD", P .. "queue:" .. pool, entries[i + 1], entries[i])
    end
  end
  redis.call("DEL", own)
end

function Pins.serve(c, worker)
  for _, pool in ipairs(worker.pools) do
    Placement.serve_common_queue(c, pool)
  end
end

return Pins
