-- Measure how long work has waited without a success. See 00_base.lua and 15_waits.lua for the terms.

local N_GATHERS_SEARCHED = 200
local USUAL_DURATIONS = 3 -- a job may take this many times the mean of its pipeline
local RETRY_GAP_MS = 1.5 * MAX_BACKOFF_MS -- a job without an attempt for this long only waits for its turn
local DEFAULT_GATHER_MS = 300000 -- time allowed for a summary whose gather does not name one

-- Time since a moment, or since the last step of the clock if that is shorter.
local function measure_wait_ms(c, since_ms)
  return math.max(c.server_ms - math.max(since_ms, read_mark(c, '_stepped_ms') or 0), 0)
end

-- Returns the time from the first to the last failure since a success, and the server's time of the first.
local function measure_failing_ms(c, suffix)
  local first_ms, last_ms = read_mark(c, '_failing_ms' .. suffix), read_mark(c, '_failed_ms' .. suffix)
  if not first_ms or c.server_ms - last_ms >= WAIT.failure_gap_ms then
    return 0, math.huge
  end
  return last_ms - first_ms, first_ms
end

-- The time that a worker's present job normally takes. Nothing is known of a build, or of a worker's first job of a
-- pipeline, which may compile code, so those get their time limit.
local function find_allowed_ms(c, id)
  local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'jobs', 'error')
  local job = string.match(f[1] or '', '%S+')
  local batch = job and split_job(job)
  local fields = batch and read_batch(c, batch, 'spec', 'pool')
  if not fields or not fields.spec then
    return 0
  end

  local limit_ms, pipeline = cjson.decode(fields.spec).time_limit_ms, find_pipeline(batch)
  if not f[2] and (fields.pool == BUILD_POOL or read_last_success(c, id, pipeline) == 0) then
    return limit_ms
  end
  return math.min(USUAL_DURATIONS * tonumber(redis.call('HGET', c.P .. 'costs', pipeline) or 0) / c.rate, limit_ms)
end

-- The wait of the jobs that have been retried longest, whether or not others succeed; nil if there are none.
local function measure_retried_jobs(c, jobs)
  local wait
  for _, job in ipairs(jobs) do
    local failures = read_failures(c, split_job(job))
    local last = failures and failures.by[1]
    if last and last.is_retried and c.server_ms - last.at_ms < RETRY_GAP_MS then
      local waited_ms, n_items = measure_wait_ms(c, failures.first_ms), wait and wait.n_items + 1 or 1
      if not wait or waited_ms > wait.waited_ms then
        wait = {waited_ms = waited_ms, error = last}
      end
      wait.n_items = n_items
    end
  end
  return wait
end

-- The wait of a pool's jobs, including those that were given up; nil if none waits.
local function measure_pool(c, pool)
  local n_jobs, attempted = count_waiting_jobs(c, pool)
  local failing_ms, first_failure_ms = measure_failing_ms(c, ':' .. pool)
  if n_jobs == 0 and failing_ms <= 0 then
    return nil
  end

  local since_ms, allowed_ms, newest = read_mark(c, '_since:' .. pool) or c.server_ms, 0, nil
  local workers = list_active_workers(c, pool)
  for _, worker in ipairs(workers) do
    allowed_ms = math.max(allowed_ms, find_allowed_ms(c, worker.id))
    local failure = cjson.decode(redis.call('HGET', c.P .. 'worker:' .. worker.id, 'error') or '{"at_ms":0}')
    if failure.at_ms >= (newest and newest.at_ms or math.min(since_ms, first_failure_ms)) then
      newest = failure
    end
  end

  local waited_ms = n_jobs > 0 and measure_wait_ms(c, since_ms) - allowed_ms or 0
  local wait = {n_items = math.max(n_jobs, 1), waited_ms = math.max(waited_ms, failing_ms), error = newest}
  local retried = measure_retried_jobs(c, attempted)
  if retried and retried.waited_ms > wait.waited_ms then
    wait = retried
  end
  wait.pool, wait.n_workers = pool, #workers
  wait.is_starting = false
  for _, entry in ipairs(redis.pcall('ZRANGEBYSCORE', c.P .. 'starting', c.now - STARTING_MS, '+inf')) do
    wait.is_starting = wait.is_starting or has_item(string.match(entry, ' (.*)'), pool)
  end
  return wait
end

-- The wait of the summaries, including those that were given up; nil if none waits.
local function measure_summaries(c)
  local running, n_items, allowed_ms, since_ms, unclaimed_ms = list_open_timers(c, 'G'), 0, 0, math.huge, 0
  for _, batch in ipairs(running) do
    local fields = read_batch(c, batch, 'due_since', 'allowed_ms')
    n_items, since_ms = n_items + 1, math.min(since_ms, tonumber(fields.due_since or c.server_ms))
    allowed_ms = math.max(allowed_ms, tonumber(fields.allowed_ms or DEFAULT_GATHER_MS))
  end

  local due = redis.call('ZRANGEBYSCORE', c.P .. 'gathers', '-inf', c.now + MAX_BACKOFF_MS, 'WITHSCORES', 'LIMIT', 0, N_GATHERS_SEARCHED)
  for i = 1, #due, 2 do
    local overdue_ms, due_since = (c.now - due[i + 1]) / c.rate, read_batch(c, due[i], 'due_since').due_since
    if due_since or overdue_ms >= 0 then
      n_items, since_ms = n_items + 1, math.min(since_ms, tonumber(due_since or c.server_ms - overdue_ms))
      unclaimed_ms = math.max(unclaimed_ms, overdue_ms)
    end
  end

  local waited_ms = 0
  if n_items > 0 then
    local summarised_ms = read_mark(c, '_summarised_ms') or 0
    waited_ms = measure_wait_ms(c, math.max(since_ms, summarised_ms <= c.server_ms and summarised_ms or 0)) - allowed_ms
  end
  local failing_ms = measure_failing_ms(c, '')
  if n_items > 0 or failing_ms > 0 then
    return {n_items = math.max(n_items, 1), waited_ms = math.max(waited_ms, failing_ms), unclaimed_ms = #running == 0 and unclaimed_ms or 0}
  end
end

-- waits: no arguments. JSON with the waits of the pools and of the summaries, and the workers that are named as odd.
register_reading('rapid_v1_waits', function(keys)
  local c, pools, odd_workers = context(keys), {}, {}
  for _, pool in ipairs(redis.call('SMEMBERS', c.P .. 'pools')) do
    pools[#pools + 1] = measure_pool(c, pool)
  end
  for _, id in ipairs(redis.call('ZRANGE', c.P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'odd', 'odd_ms', 'host')
    if f[1] then
      odd_workers[#odd_workers + 1] = {id = id, message = f[1], waited_ms = c.server_ms - f[2], host = f[3]}
    end
  end
  return cjson.encode({pools = pools[1] and pools, summaries = measure_summaries(c), odd_workers = odd_workers[1] and odd_workers})
end)
