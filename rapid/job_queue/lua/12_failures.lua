-- Which workers have failed a job, and who takes it next. See 00_base.lua for the terms.
--
-- A failure may be the job's or the machine's, and only another worker can tell which. So a failed job goes into the
-- pool's handover queue, from which any worker that has not failed it may take it, even one that is pinned to others.

local HANDOVER = {
  n_remembered_workers = 3, -- number of the last workers that a job avoids
  n_jobs_searched = 256,
  max_error_bytes = 400,
}
local CLOSENESS = {other_host = 0, same_host = 1, same_worker = 2} -- how far a worker is from those that have failed a job

-- Returns the record of a job's failures, or nil: n, first_ms and last_ms in the server's time, the last error, and the
-- list `by` of the workers with id, host, at_ms and message.
local function read_failures(c, batch, detector)
  local text = redis.call('HGET', c.P .. 'attempts:' .. batch, 'failed:' .. detector)
  return text and cjson.decode(text) or nil
end

local function forget_failures(c, batch, detector)
  redis.call('HDEL', c.P .. 'attempts:' .. batch, 'failed:' .. detector)
end

-- The first line of a text, shortened between two words, so that no character is cut in two.
local function shorten(text)
  local line = string.match(tostring(text), '^[^\n]*')
  return #line <= HANDOVER.max_error_bytes and line or string.match(string.sub(line, 1, HANDOVER.max_error_bytes), '^(.*) ') or ''
end

-- Record that a worker has failed a job, both with the job and with the worker. Returns the job's record.
local function record_failure(c, batch, detector, id, error_json)
  local fields, key = cjson.decode(error_json), c.P .. 'worker:' .. id
  local host = redis.call('HGET', key, 'host') or ''
  local failure = {id = id, host = host, at_ms = c.server_ms, message = shorten(fields.message or fields.code or 'failed'),
    store = type(fields.store) == 'string' and fields.store or '', is_retried = fields.retry == 'wait',
    is_reported = fields.retry ~= nil} -- A worker that has died reports nothing.
  if redis.call('EXISTS', key) == 1 then
    redis.call('HSET', key, 'error', cjson.encode(failure))
  end

  local failures = read_failures(c, batch, detector) or {n = 0, first_ms = c.server_ms, by = {}}
  local workers = {failure}
  for _, earlier in ipairs(failures.by) do
    if earlier.id ~= id and #workers < HANDOVER.n_remembered_workers then
      workers[#workers + 1] = earlier
    end
  end
  failures.n, failures.by = failures.n + 1, workers
  redis.call('HSET', c.P .. 'attempts:' .. batch, 'failed:' .. detector, cjson.encode(failures))
  return failures
end

local function has_item(list, item)
  return string.find(',' .. (list or '') .. ',', ',' .. item .. ',', 1, true) ~= nil
end

-- The workers of a pool that take jobs: those that neither rest nor are silent.
local function list_active_workers(c, pool)
  local workers = {}
  for _, id in ipairs(redis.call('ZRANGE', c.P .. 'workers', 0, -1)) do
    local f = redis.call('HMGET', c.P .. 'worker:' .. id, 'pools', 'state', 'rest_until', 'host', 'pinned', 'fault')
    if has_item(f[1], pool) and f[2] ~= 'silent' and not f[3] then
      workers[#workers + 1] = {id = id, is_parked = f[2] == 'parked', host = f[4], pinned = f[5], is_sound = (f[6] or '') == ''}
    end
  end
  return workers
end

local function measure_closeness(worker, failures)
  local closeness = CLOSENESS.other_host
  for _, failure in ipairs(failures and failures.by or {}) do
    if failure.id == worker.id then
      return CLOSENESS.same_worker
    elseif failure.host == worker.host then
      closeness = CLOSENESS.same_host
    end
  end
  return closeness
end

-- How far the most distant of some workers is from those that have failed a job.
local function find_least_closeness(workers, failures)
  local least = CLOSENESS.same_worker
  for _, worker in ipairs(workers) do
    least = math.min(least, measure_closeness(worker, failures))
  end
  return least
end

-- Whether only one worker has failed a job, and there is another.
local function needs_second_worker(c, pool, failures)
  return #failures.by == 1 and find_least_closeness(list_active_workers(c, pool), failures) < CLOSENESS.same_worker
end

local function handover_key(c, pool)
  return c.P .. 'queue:' .. pool .. ':handover'
end

-- The first jobs of a pool's handover queue that may start, each with its score, detector and failures.
local function list_handover_jobs(c, pool)
  local entries, jobs = redis.call('ZREVRANGE', handover_key(c, pool), 0, HANDOVER.n_jobs_searched - 1, 'WITHSCORES'), {}
  for i = 1, #entries, 2 do
    local score, batch, detector = tonumber(entries[i + 1]), split_job(entries[i])
    if c.mode ~= 'waiting' or is_current(c, pool, score) then
      jobs[#jobs + 1] = {id = entries[i], score = score, detector = detector, failures = read_failures(c, batch, detector)}
    end
  end
  return jobs
end

-- The first job of the handover queue for which no other worker is a better witness than this one; nil if there is none.
local function find_handover_job(c, worker, pool)
  local jobs = list_handover_jobs(c, pool)
  local workers = #jobs > 0 and list_active_workers(c, pool)
  for _, job in ipairs(jobs) do
    if measure_closeness(worker, job.failures) <= find_least_closeness(workers, job.failures) then
      return job
    end
  end
end

-- Choose a waiting worker for a job of the handover queue; nil if there is none. It is best if it has the detector's
-- calibs, and worst if it is needed for detectors of its own.
local function choose_stand_in(c, pool, job, workers)
  local least, owner = find_least_closeness(workers, job.failures), redis.call('HGET', c.P .. 'affinity:' .. pool, job.detector)
  local best, best_rank = nil, math.huge
  for _, worker in ipairs(workers) do
    if worker.is_parked and measure_closeness(worker, job.failures) == least then
      local is_needed = worker.pinned ~= '' and not has_item(worker.pinned, job.detector)
      local rank = (is_needed and 2 or 0) + (worker.id == owner and 0 or 1)
      if rank < best_rank then
        best, best_rank = worker, rank
      end
    end
  end
  return best
end
