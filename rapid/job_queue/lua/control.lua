-- Leader election, worker mode, clock, dead letters and status.

local Base = require("base")
local DueTimers = require("due_timers")
local Leases = require("leases")
local Marks = require("marks")
local Modes = require("modes")
local Placement = require("placement")
local Redo = require("redo")
local Register = require("register")
local Schedule = require("schedule")
local Timers = require("timers")

-- lead: Takes head, ttl_ms, its fencing token or ''. Acquires or renews the leader lease. A head that was too busy to renew
-- it in time keeps its token if there has been no other leader since. Returns the token (0 if another head is the leader)
-- and the remaining time of the lease (ms).
Register.freeing("lead", function(c, head, ttl_ms, own_token)
  local key, moved = c.P .. "leader", DueTimers.compensate_clock_step(c)
  local fields = Base.read_fields(key, "id", "token", "until_ms", "moved_ms")
  local until_ms = fields.until_ms and fields.until_ms + moved - (fields.moved_ms or moved)
  local is_free = not fields.id or fields.until_ms == "0" or until_ms <= c.now
  if not is_free and fields.id ~= head then
    return { 0, Base.real_ms(c, math.max(until_ms - c.now, 1)) }
  end
  local is_kept = not is_free or (fields.id == head and fields.token == own_token and fields.until_ms ~= "0")
  local token = is_kept and fields.token or Base.next_tokens(c, 1)[1]
  Base.write_fields(key, {
    id = head,
    token = token,
    until_ms = c.now + Base.lease_time(c, ttl_ms),
    led_ms = string.format("%.0f", c.server_ms),
    ttl_ms = Base.lease_time(c, ttl_ms),
    moved_ms = moved,
  })
  redis.call("HSETNX", c.P .. "control", "format", FORMAT)
  redis.call("DEL", c.P .. "leader_wake")
  return { token, Base.real_lease_ms(c, ttl_ms) }
end)

-- resign: Takes head, token
Register.freeing("resign", function(c, head, token)
  local fields = Base.read_fields(c.P .. "leader", "id", "token")
  if fields.id ~= head or fields.token ~= token then
    return 0
  end
  redis.call("HSET", c.P .. "leader", "until_ms", 0)
  Base.wake(c, "leader_wake")
  return 1
end)

-- mode: Takes mode.
Register.freeing("mode", function(c, mode)
  redis.call("HSET", c.P .. "control", "mode", mode)
  c.mode = mode
  Base.emit(c, "control_changed", nil, nil, cjson.encode({ mode = mode }))
  Modes.serve_after_mode_change(c)
  return mode
end)

local function wake_all(c)
  Base.wake(c, "keeper_wake")
  Base.wake(c, "gather_wake")
  Base.wake(c, "leader_wake")
end

-- clock: Takes delta_ms. Moves the job queue's clock forward, so that replays and tests can skip idle time.
Register.freeing("clock", function(c, delta_ms)
  local frozen = redis.call("HEXISTS", c.P .. "control", "clock_at") == 1
  redis.call("HINCRBY", c.P .. "control", frozen and "clock_at" or "clock_offset", delta_ms)
  wake_all(c)
  return Base.context(c.keys).now
end)

-- freeze_clock: Stops the job queue's clock; then only clock() advances it, for stepwise replays and tests.
Register.freeing("freeze_clock", function(c)
  redis.call("HSET", c.P .. "control", "clock_at", c.now)
  return c.now
end)

-- clock_rate: Takes rate. Sets the speed of the job queue's clock: 10 to play a night ten times as fast, 0 to stop it.
-- Running leases keep their remaining real time; with its next heartbeat, a process gets the new length.
Register.freeing("clock_rate", function(c, rate_text)
  local rate = tonumber(rate_text)
  local key = c.P .. "control"
  if rate == 0 then
    redis.call("HSET", key, "clock_at", c.now)
    return c.now
  end
  redis.call("HDEL", key, "clock_at")
  Base.write_fields(key, {
    clock_rate = rate_text,
    clock_since = c.server_ms,
    clock_zero = c.now - (tonumber(c.control.clock_offset or "") or 0),
  })
  if rate > c.rate then
    local factor = rate / c.rate
    local timers = redis.call("ZRANGE", c.P .. "timers", 0, -1, "WITHSCORES")
    for i = 1, #timers, 2 do
      if string.find(timers[i], "^[LGW]") and timers[i + 1] + 0 > c.now then
        redis.call("ZADD", c.P .. "timers", c.now + math.ceil((timers[i + 1] - c.now) * factor), timers[i])
      end
    end
    local until_ms = tonumber(redis.call("HGET", c.P .. "leader", "until_ms") or "0")
    if until_ms > c.now then
      redis.call("HSET", c.P .. "leader", "until_ms", c.now + math.ceil((until_ms - c.now) * factor))
    end
  end
  wake_all(c)
  return c.now
end)

-- time: the job queue's time (ms) and the speed of its clock; 0 if it is stopped.
Register.for_any_format("time", { "no-writes" }, function(c)
  return { c.now, c.control.clock_at and "0" or tostring(c.rate) }
end)

-- retry_dead: Takes id of a dead letter. Queues its job again and resets the count of attempts.
Register.adding("retry_dead", function(c, letter)
  local P = c.P
  local fields = Base.read_fields(P .. "dead:" .. letter, "batch", "detector", "raw_uri")
  if not fields.batch then
    return Base.refused("not_found", letter)
  end
  local batch, detector = fields.batch, fields.detector
  local batch_fields = Base.read_batch(c, batch, "pool", "forced", "order", "version")
  if not batch_fields.pool then
    return Base.refused("expired", letter)
  end
  if redis.call("SISMEMBER", P .. "finished:" .. batch, detector) == 1 then -- Only an optional step has failed.
    return Redo.repeat_job(c, batch, detector, fields.raw_uri) and 1
      or Base.refused("gathering", "its summary is being made; try again in a moment")
  end
  redis.call("DEL", P .. "dead:" .. letter)
  redis.call("ZREM", P .. "dead", letter)
  Base.count(c, "dead_letters_retried")
  if detector == "" then
    redis.call("HSET", P .. "batch:" .. batch, "gather_failures", 0)
    Schedule.gather_at(c, batch, c.now)
    return 1
  end
  redis.call("HSET", P .. "attempts:" .. batch, detector, 0)
  redis.call("HDEL", P .. "reasons:" .. batch, detector)
  redis.call("SADD", P .. "unsettled:" .. batch, detector)
  Marks.note_new_jobs(c, batch_fields.pool)
  Timers.reset_backlog_expiry(c, batch)
  Placement.distribute_jobs(
    c,
    batch,
    { detector },
    batch_fields.pool,
    Leases.make_score(batch_fields.forced, batch_fields.order),
    0
  )
  Placement.serve_common_queue(c, batch_fields.pool)
  Timers.touch(c, batch)
  if batch_fields.version == "0" then
    Schedule.schedule_gather(c, batch)
  end
  return 1
end)

-- discard_dead: Takes id of a dead letter. The detector stays failed.
Register.freeing("discard_dead", function(c, letter)
  redis.call("DEL", c.P .. "dead:" .. letter)
  return redis.call("ZREM", c.P .. "dead", letter)
end)

-- dead: Takes n. Returns the newest n dead letters, newest first.
Register.reading("dead", function(c, n)
  local P, letters = c.P, {}
  for _, letter in ipairs(redis.call("ZREVRANGE", P .. "dead", 0, n - 1)) do
    local fields = Base.read_fields(P .. "dead:" .. letter, "error", "attempts", "at_ms", "raw_uri", "spec")
    if fields.error then
      letters[#letters + 1] = { letter, fields.error, fields.attempts, fields.at_ms, fields.raw_uri, fields.spec }
    end
  end
  return letters
end)

-- status: JSON.
Register.reading("status", function(c)
  local P, queues, workers, counters = c.P, {}, {}, {}
  for _, pool in ipairs(redis.call("SMEMBERS", P .. "pools")) do
    local current, total, oldest = Marks.count_queued_jobs(c, pool)
    queues[#queues + 1] =
      { pool = pool, current = current, backlog = total - current, oldest = oldest and math.floor(oldest / 2) }
  end
  for _, id in ipairs(redis.call("ZRANGE", P .. "workers", 0, -1)) do
    local fields = Base.read_fields(P .. "worker:" .. id, "state", "jobs", "seen_ms", "pools", "host", "pinned")
    workers[#workers + 1] = {
      worker_id = id,
      state = fields.state or "idle",
      jobs = fields.jobs or "",
      seen_ms = tonumber(fields.seen_ms or "0"),
      pools = fields.pools or "",
      host = fields.host or "",
      pinned = fields.pinned or "",
    }
  end
  for name, value in pairs(Base.read_hash(P .. "counters")) do
    if string.sub(name, 1, 1) ~= "_" then -- Names with an underscore are marks.
      counters[name] = tonumber(value)
    end
  end
  local timers = { L = 0, R = 0, G = 0 }
  for _, timer in ipairs(redis.call("ZRANGE", P .. "timers", 0, -1)) do
    local letter = string.sub(timer, 1, 1)
    if timers[letter] then
      timers[letter] = timers[letter] + 1
    end
  end
  local leader = Base.read_fields(P .. "leader", "id", "until_ms")
  local leads = leader.id and tonumber(leader.until_ms) > c.now
  return cjson.encode({
    now_ms = c.now,
    mode = c.mode,
    queues = queues,
    workers = workers,
    counters = counters,
    running = timers.L,
    delayed = timers.R,
    gathers_running = timers.G,
    gathers_due = redis.call("ZCARD", P .. "gathers"),
    dead_letters = redis.call("ZCARD", P .. "dead"),
    -- Leave out the random suffix that distinguishes processes with the same name.
    leader = leads and (string.gsub(leader.id, "/%x+$", "")) or "",
    leader_until_ms = leads and tonumber(leader.until_ms) or 0,
  })
end)

-- publish: Takes kind, batch, detector, data (JSON)
Register.freeing("publish", function(c, kind, batch, detector, data)
  Base.emit(c, kind, batch, detector, data)
  return 1
end)

-- now: the job queue's time (ms).
Register.for_any_format("now", { "no-writes" }, function(c)
  return c.now
end)
