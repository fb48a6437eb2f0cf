-- Record whether work waits, and when some has last succeeded. See 00_base.lua for the terms.
--
-- The times are those of the server, because a replay may speed up the job queue's clock. They are among the counters,
-- because every role may write that key: _since:POOL, _summarised_ms and _stepped_ms. Work that is given up no longer
-- waits, so the first and the last failure since a success are kept too: _failing_ms and _failed_ms for the summaries,
-- and the same with the suffix :POOL for jobs. _given_up:POOL is the order of the newest exposure that has lost a job.

local WAIT = {
  open_timers_ms = 600000, -- no lease or backoff lasts longer
  recent_success_ms = 5000,
  failure_gap_ms = 900000, -- failures within this time are one stoppage, which allows for long exposures
}

local function read_mark(c, name)
  return tonumber(redis.call('HGET', c.P .. 'counters', name) or '')
end

local function set_mark(c, name)
  redis.call('HSET', c.P .. 'counters', name, string.format('%.0f', c.server_ms))
end

-- Returns the numbers of a pool's queued jobs that are current, and of all, and the lowest score.
local function count_queued_jobs(c, pool)
  local keys, n_current, n_all, lowest = {c.P .. 'queue:' .. pool, c.P .. 'held:' .. pool, handover_key(c, pool)}, 0, 0, nil
  for _, detector in ipairs(redis.call('HKEYS', c.P .. 'pins:' .. pool)) do
    keys[#keys + 1] = c.P .. 'pinned:' .. pool .. ':' .. detector
  end
  for _, key in ipairs(keys) do
    local last = redis.call('ZRANGE', key, 0, 0, 'WITHSCORES')
    if last[2] then
      n_all = n_all + redis.call('ZCARD', key)
      n_current = n_current + redis.call('ZCOUNT', key, min_current_score(c, pool), '+inf')
      lowest = math.min(lowest or math.huge, tonumber(last[2]))
    end
  end
  return n_current, n_all, lowest
end

-- The ids of the timers of some kinds that are due soon.
local function list_open_timers(c, letters)
  local ids = {}
  c.open_timers = c.open_timers or redis.call('ZRANGEBYSCORE', c.P .. 'timers', '-inf', c.now + WAIT.open_timers_ms)
  for _, timer in ipairs(c.open_timers) do
    if string.find(letters, string.sub(timer, 1, 1), 1, true) then
      ids[#ids + 1] = string.sub(timer, 2)
    end
  end
  return ids
end

-- Returns the number of a pool's jobs that should be worked on, and the list of those that run or wait for a retry.
local function count_waiting_jobs(c, pool)
  local attempted, pools = {}, {}
  for _, job in ipairs(list_open_timers(c, 'LR')) do
    local batch = split_job(job)
    pools[batch] = pools[batch] or read_batch(c, batch, 'pool').pool
    if pools[batch] == pool then
      attempted[#attempted + 1] = job
    end
  end

  local n_current, n_all = count_queued_jobs(c, pool)
  local takes_backlog = n_all > n_current and c.mode ~= 'waiting' and #list_active_workers(c, pool) > 0
  return #attempted + (takes_backlog and n_all or n_current), attempted
end

-- Call this before new jobs are queued. Their wait begins now, unless earlier ones still wait.
local function note_new_jobs(c, pool)
  if c.noted_pool ~= pool then
    local since_ms = read_mark(c, '_since:' .. pool)
    if not since_ms or (math.abs(c.server_ms - since_ms) > WAIT.recent_success_ms and count_waiting_jobs(c, pool) == 0) then
      set_mark(c, '_since:' .. pool)
    end
    c.noted_pool = pool
  end
end

local function note_failure(c, suffix)
  if c.server_ms - (read_mark(c, '_failed_ms' .. suffix) or 0) > WAIT.failure_gap_ms then
    set_mark(c, '_failing_ms' .. suffix)
  end
  set_mark(c, '_failed_ms' .. suffix)
end

-- Note a job of a new exposure that has failed permanently. Each exposure counts once, so that one bad raw is no stoppage,
-- however often it is retried.
local function note_given_up_job(c, pool, order)
  if tonumber(order) > (read_mark(c, '_given_up:' .. pool) or 0) then
    redis.call('HSET', c.P .. 'counters', '_given_up:' .. pool, order)
    note_failure(c, ':' .. pool)
  end
end

local function note_finished_job(c, pool)
  set_mark(c, '_since:' .. pool)
  redis.call('HDEL', c.P .. 'counters', '_failing_ms:' .. pool, '_failed_ms:' .. pool, '_given_up:' .. pool)
end

local function note_summary(c)
  set_mark(c, '_summarised_ms')
  redis.call('HDEL', c.P .. 'counters', '_failing_ms', '_failed_ms')
end
