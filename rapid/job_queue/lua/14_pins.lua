-- The claims of workers on detectors: pins, and reserved jobs. See 00_base.lua for the terms.

-- Register a worker that processes only certain (pinned) detectors. Each detector has a list of its workers: ',w1,w2,'.
-- When the last of them is removed, the detector's jobs go back to the common queue.
local function pin(c, worker)
  for _, pool in ipairs(worker.pools) do
    for _, detector in ipairs(worker.pinned or {}) do
      local pins = redis.call('HGET', c.P .. 'pins:' .. pool, detector) or ','
      if not string.find(pins, ',' .. worker.id .. ',', 1, true) then
        redis.call('HSET', c.P .. 'pins:' .. pool, detector, pins .. worker.id .. ',')
      end
    end
    c.pools[pool] = nil
    if worker.pinned then
      -- Move the jobs that are already queued for its detectors to the queues of pinned detectors.
      for _, from in ipairs({'queue:', 'held:'}) do
        local entries = redis.call('ZRANGE', c.P .. from .. pool, 0, -1, 'WITHSCORES')
        for i = 1, #entries, 2 do
          local _, detector = split_job(entries[i])
          if pinned_to(c, pool, detector) then
            unqueue(c, entries[i], pool, detector)
            redis.call('ZADD', c.P .. 'pinned:' .. pool .. ':' .. detector, entries[i + 1], entries[i])
          end
        end
      end
    end
  end
end

-- With is_resting, its detectors keep their entries, so that their jobs go to the handover queue.
local function unpin(c, worker, is_resting)
  for _, pool in ipairs(worker.pools) do
    for _, detector in ipairs(worker.pinned or {}) do
      local pins = redis.call('HGET', c.P .. 'pins:' .. pool, detector) or ','
      local from, to = string.find(pins, ',' .. worker.id .. ',', 1, true)
      if from then
        pins = string.sub(pins, 1, from) .. string.sub(pins, to + 1)
      end
      if pins == ',' and not is_resting then
        redis.call('HDEL', c.P .. 'pins:' .. pool, detector)
      else
        redis.call('HSET', c.P .. 'pins:' .. pool, detector, pins)
      end
      if pins == ',' then
        local key = c.P .. 'pinned:' .. pool .. ':' .. detector
        local entries = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
        for i = 1, #entries, 2 do
          redis.call('ZADD', is_resting and handover_key(c, pool) or c.P .. 'queue:' .. pool, entries[i + 1], entries[i])
        end
        redis.call('DEL', key)
      end
    end
    c.pools[pool] = nil
  end
end

-- Leave the jobs that are reserved for a worker to all others.
local function release_own_jobs(c, id, pool)
  local P = c.P
  local own = P .. 'own:' .. pool .. ':' .. id
  local entries = redis.call('ZRANGE', own, 0, -1, 'WITHSCORES')
  for i = 1, #entries, 2 do
    redis.call('HDEL', P .. 'owners:' .. pool, entries[i])
    if redis.call('ZREM', P .. 'held:' .. pool, entries[i]) == 1 then
      redis.call('ZADD', P .. 'queue:' .. pool, entries[i + 1], entries[i])
    end
  end
  redis.call('DEL', own)
end

local function serve(c, worker)
  for _, pool in ipairs(worker.pools) do
    serve_common_queue(c, pool)
  end
end
