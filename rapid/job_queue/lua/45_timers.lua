-- Timers, and the claims of gathers. See 00_base.lua for the terms, and for the letter of each kind of timer.

local on_timer = {
  L = function(c, job)
    local batch, detector = split_job(job)
    local token, id, _, _, state = read_detector_lease(c, batch, detector)
    if state == 'held' then
      count(c, 'leases_lost')
      revoke_lease(c, id, job, 'counted', 'expired', encode_error('lease_expired', 'worker ' .. id .. ' gave no sign of life', id))
      if redis.call('ZSCORE', c.P .. 'workers', id) then
        redis.call('HSET', c.P .. 'worker:' .. id, 'state', 'silent')
      end
    end
  end,
  R = function(c, job)
    local batch, detector = split_job(job)
    local f = redis.call('HMGET', c.P .. 'batch:' .. batch, 'pool', 'forced', 'order', 'grace_ms')
    if f[1] then
      requeue(c, batch, detector, f[1], make_score(f[2], f[3]), tonumber(f[4]))
    end
  end,
  H = function(c, batch)
    local f = redis.call('HMGET', c.P .. 'batch:' .. batch, 'pool', 'order')
    if f[1] then
      local held, queue = c.P .. 'held:' .. f[1], {}
      local entries = redis.call('ZRANGEBYSCORE', held, f[2] * 2, f[2] * 2 + 1, 'WITHSCORES')
      for i = 1, #entries, 2 do
        if string.sub(entries[i], 1, #batch + 1) == batch .. '.' then
          redis.call('ZREM', held, entries[i])
          table.insert(queue, entries[i + 1])
          table.insert(queue, entries[i])
        end
      end
      call_many('ZADD', c.P .. 'queue:' .. f[1], queue)
      c.touched = f[1]
    end
  end,
  G = function(c, batch)
    if redis.call('HGET', c.P .. 'batch:' .. batch, 'gathering') == '1' then
      return_gather(c, batch, encode_error('lease_expired', 'its gatherer gave no sign of life'), 0, MAX_GATHER_FAILURES)
    end
  end,
  X = expire_backlog,
  B = function(c, batch)
    -- Keep a batch with waiting jobs until they leave the backlog.
    local leaves_ms = redis.call('ZSCORE', c.P .. 'timers', 'X' .. batch)
    if leaves_ms and (redis.call('SCARD', c.P .. 'unsettled:' .. batch) > 0 or has_deferred_detectors(c, batch)) then
      local ttl_ms = redis.call('HGET', c.P .. 'batch:' .. batch, 'ttl_ms')
      redis.call('ZADD', c.P .. 'timers', leaves_ms + ttl_ms, 'B' .. batch)
    else
      delete_batch(c, batch)
    end
  end,
  D = function(c, letter)
    redis.call('DEL', c.P .. 'dead:' .. letter)
    redis.call('ZREM', c.P .. 'dead', letter)
  end,
  W = function(c, id)
    local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'seen_ms', 'lease_ms')
    local timeout_ms = f[1] and (c.worker_timeout_ms or MAX_MISSED_LEASES * lease_time(c, f[2]))
    if not f[1] then
      redis.call('ZREM', c.P .. 'workers', id)
    elseif f[1] + timeout_ms <= c.now then
      count(c, 'workers_lost')
      remove_worker(c, id, 'counted', 'lease_expired', 'worker ' .. id .. ' gave no sign of life')
    else
      set_timer(c, 'W' .. id, f[1] + timeout_ms)
    end
  end,
}

local STEP_BACK_MS = 1000 -- a larger backward jump of the server's clock counts as a clock step
local STEP_AHEAD_MS = 5000 -- a longer gap between calls counts as a forward clock step
local CLOCK_RECORD_INTERVAL_MS = 500 -- minimum interval between writes of the server time of the last call
local BATCHES_IN_PROGRESS = 200

-- Correct timers and times of exposures in progress after a step of the clock. Bounds are those of ZRANGEBYSCORE.
local function shift_times(c, step, from, to, is_recorded_before_step)
  for _, name in ipairs({'timers', 'gathers'}) do
    local entries, moved = redis.call('ZRANGEBYSCORE', c.P .. name, from, to, 'WITHSCORES'), {}
    for i = 1, #entries, 2 do
      moved[i], moved[i + 1] = string.format('%.0f', entries[i + 1] + step), entries[i]
    end
    call_many('ZADD', c.P .. name, moved)
  end
  local names = {'posted_ms', 'first_ms', 'deadline_ms', 'regather_at'}
  for _, batch in ipairs(redis.call('ZREVRANGE', c.P .. 'recent', 0, BATCHES_IN_PROGRESS - 1)) do
    local key = c.P .. 'batch:' .. batch
    local times = redis.call('HMGET', key, unpack(names))
    if times[1] and is_recorded_before_step(tonumber(times[1]), batch) then
      for i, name in ipairs(names) do
        if times[i] then
          redis.call('HSET', key, name, string.format('%.0f', times[i] + step))
        end
      end
    end
  end
  for _, id in ipairs(redis.call('ZRANGE', c.P .. 'workers', 0, -1)) do
    redis.call('HSET', c.P .. 'worker:' .. id, 'seen_ms', c.now)
  end
  -- A complete exposure waits only for a gather process. A long pause of all processes looks like a forward step, and must
  -- not delay its summary.
  for _, batch in ipairs(redis.call('ZRANGEBYSCORE', c.P .. 'gathers', string.format('(%.0f', c.now), '+inf')) do
    if is_complete(c, batch, redis.call('HGET', c.P .. 'batch:' .. batch, 'final')) then
      redis.call('ZADD', c.P .. 'gathers', c.now, batch)
    end
  end
end

-- Compensate for a step of the server's clock by shifting stored times by the same amount. Otherwise, after a backward
-- step, an exposure in progress would wait that much longer for its summary, and after a forward step all leases would end.
-- A forward step is recognised by a gap in the calls of the leading head, which calls every second. The gap may also mean
-- that the server was down, so that no process could send a heartbeat. At most one gap is compensated for each renewal of
-- the leader lease (recorded in _excused), so that a dead head does not stop the clock. Returns the sum of all steps. The
-- state is kept in the counters, because every role may write that key.
local function compensate_clock_step(c)
  local notes = redis.call('HMGET', c.P .. 'counters', '_heard_ms', '_excused', '_moved_ms')
  local heard, moved = tonumber(notes[1] or ''), tonumber(notes[3] or '0')
  local gap = heard and c.server_ms - heard or 0
  if not heard or gap < 0 or gap > CLOCK_RECORD_INTERVAL_MS then
    redis.call('HSET', c.P .. 'counters', '_heard_ms', string.format('%.0f', c.server_ms))
  end
  if (gap >= -STEP_BACK_MS and gap <= STEP_AHEAD_MS) or c.control.clock_at or c.control.clock_rate then
    return moved
  end
  local old_now = c.now - gap
  if gap < 0 then
    -- Earlier timers were set after the step.
    shift_times(c, gap, string.format('%.0f', old_now), '+inf', function(posted_ms) return posted_ms > c.now end)
  else
    local leader = redis.call('HMGET', c.P .. 'leader', 'led_ms', 'ttl_ms')
    if not leader[1] or leader[1] == notes[2] or heard - leader[1] > tonumber(leader[2]) then
      return moved
    end
    redis.call('HSET', c.P .. 'counters', '_excused', leader[1])
    -- Later timers were set after the step, or are not urgent.
    shift_times(c, gap, string.format('(%.0f', old_now), string.format('%.0f', c.now), function(posted_ms, batch)
      return posted_ms <= old_now and redis.call('SCARD', c.P .. 'unsettled:' .. batch) > 0
    end)
  end
  count(c, 'clock_steps')
  set_mark(c, '_stepped_ms')
  redis.call('HSET', c.P .. 'counters', '_moved_ms', string.format('%.0f', moved + gap))
  wake(c, 'gather_wake')
  return moved + gap
end

-- Run the timers that are due. Returns ms until the next one; 0 if more are due, nil if there is none.
local function run_timers(c)
  compensate_clock_step(c)
  local pools = {}
  for _, timer in ipairs(redis.call('ZRANGEBYSCORE', c.P .. 'timers', '-inf', c.now, 'LIMIT', 0, TIMERS_PER_TICK)) do
    redis.call('ZREM', c.P .. 'timers', timer)
    on_timer[string.sub(timer, 1, 1)](c, string.sub(timer, 2))
    if c.touched then
      pools[c.touched], c.touched = true, nil
    end
  end
  for pool, _ in pairs(pools) do
    serve_common_queue(c, pool)
  end
  local first = redis.call('ZRANGE', c.P .. 'timers', 0, 0, 'WITHSCORES')
  return first[2] and math.max(first[2] - c.now, 0)
end

-- tick: ARGV worker_timeout_ms or ''. Returns ms until the next timer; 0 if more are due, -1 if there is none.
register_freeing('rapid_v1_tick', function(keys, args)
  local c = context(keys)
  c.worker_timeout_ms = tonumber(args[1])
  redis.call('DEL', c.P .. 'keeper_wake')
  local wait_ms = run_timers(c)
  return wait_ms and real_ms(c, wait_ms) or -1
end)

-- claim_gather: ARGV gatherer, lease_ms. Returns a gather, or the time until the next gather or timer is due
-- (-1: none known). A process that waits for gathers also runs the timers.
register_freeing('rapid_v1_claim_gather', function(keys, args)
  local c = context(keys)
  local P, best, best_order, best_due = c.P, nil, nil, nil
  redis.call('DEL', P .. 'gather_wake', P .. 'keeper_wake')
  local timer_ms = run_timers(c)
  local due = redis.call('ZRANGEBYSCORE', P .. 'gathers', '-inf', c.now, 'WITHSCORES')
  for i = 1, #due, 2 do
    local order = tonumber(redis.call('HGET', P .. 'batch:' .. due[i], 'order') or '')
    if not order then
      redis.call('ZREM', P .. 'gathers', due[i])
    elseif not best or order > best_order then
      best, best_order, best_due = due[i], order, tonumber(due[i + 1])
    end
  end
  if best then
    redis.call('ZREM', P .. 'gathers', best)
  end
  if not best then
    local first = redis.call('ZRANGEBYSCORE', P .. 'gathers', string.format('(%.0f', c.now), '+inf', 'WITHSCORES', 'LIMIT', 0, 1)
    local wait_ms = math.min(first[2] and first[2] - c.now or math.huge, timer_ms or math.huge)
    return {wait_ms < math.huge and real_ms(c, math.max(wait_ms, 1)) or -1}
  end
  wake(c, 'gather_wake') -- another waiting gatherer takes over the remaining timers
  local token = next_tokens(c, 1)[1]
  set_timer(c, 'G' .. best, c.now + lease_time(c, args[2]))
  local key = P .. 'batch:' .. best
  redis.call('HSETNX', key, 'due_since', string.format('%.0f', c.server_ms - (c.now - best_due) / c.rate))
  if redis.call('HGET', key, 'version') ~= '0' then
    local overdue = list_deferred_without_raws(c, best)
    call_many('HDEL', P .. 'reasons:' .. best, overdue)
    call_many('SADD', P .. 'unsettled:' .. best, overdue)
  end
  redis.call('HSET', key, 'gathering', 1, 'gather_token', token, 'gather_n', redis.call('SCARD', P .. 'finished:' .. best),
    'gather_open', math.min(redis.call('SCARD', P .. 'unsettled:' .. best), 1),
    'gather_reasons', redis.call('HLEN', P .. 'reasons:' .. best))
  local state = read_batch_state(c, best)
  local reason = 'timeout'
  if state[2][7] ~= '0' then
    reason = 'regather'
  elseif is_complete(c, best, state[2][9]) then
    reason = 'complete'
  end
  return {0, token, reason, best_due, state, real_lease_ms(c, args[2])}
end)
