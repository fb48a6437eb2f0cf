-- Workers that fail where others succeed, or are much slower, step back. See 00_base.lua for the terms.
--
-- One such job makes a worker a suspect: it gives up its pins and its affinity, and repeats a job that a peer has
-- finished, as a trial without a lease or a stored result. If it passes, it returns. If not, it is named, and rests for a
-- growing time before the next trial. A worker rests only while each of its pools has a sound worker that does not.
--
-- Fields of a worker for this: fault (what its own checks have found; absent if it makes neither checks nor trials),
-- rest_until, strikes, passes, struck_ms, suspect_ms, pipeline, odd (the reason for which it is named), odd_ms, error (its last
-- failure), and done:PIPELINE (the end, duration and id of its last job).

local REST = {
  initial_ms = 5000,
  max_ms = 60000,
  strikes_to_be_named = 2, -- one can be the end of a common outage, or a crowded field
  straggler_factor = 4,
  min_delay_ms = 1000, -- a shorter delay harms no verdict, and may come from a page fault
}

local function find_pipeline(batch)
  return string.match(batch, '([^.]*)$')
end

-- Returns the server's time at the end of a worker's last job of a pipeline, its duration (ms) and its id.
local function read_last_success(c, id, pipeline)
  local at_ms, duration_ms, job = string.match(redis.call('HGET', c.P .. 'worker:' .. id, 'done:' .. pipeline) or '', '(%d+) (%d+) (.+)')
  return tonumber(at_ms or 0), tonumber(duration_ms or ''), job
end

local function list_sound_peers(c, id, pool)
  local peers = {}
  for _, peer in ipairs(list_active_workers(c, pool)) do
    if peer.id ~= id and peer.is_sound then
      peers[#peers + 1] = peer.id
    end
  end
  return peers
end

local function may_rest(c, worker)
  for _, pool in ipairs(worker.pools) do
    if #list_sound_peers(c, worker.id, pool) == 0 then
      return false
    end
  end
  return true
end

local function drop_affinity(c, id, pool)
  local owners = redis.call('HGETALL', c.P .. 'affinity:' .. pool)
  for i = 1, #owners, 2 do
    if owners[i + 1] == id then
      redis.call('HDEL', c.P .. 'affinity:' .. pool, owners[i])
    end
  end
end

-- Let a worker take no job for a time, if others can do its work. It finishes the jobs that it has.
local function step_back(c, worker, rest_ms)
  if not may_rest(c, worker) then
    return
  end

  local key = c.P .. 'worker:' .. worker.id
  worker.rest_until = c.now + rest_ms
  redis.call('HSET', key, 'rest_until', string.format('%.0f', worker.rest_until))
  unpark(c, worker)
  unpin(c, worker, true)
  for _, pool in ipairs(worker.pools) do
    release_own_jobs(c, worker.id, pool)
    drop_affinity(c, worker.id, pool)
  end
  if redis.call('HGET', key, 'state') == 'parked' then
    redis.call('HSET', key, 'state', 'resting')
    send_to_worker(c, worker.id, '')
  end
  serve(c, worker)
end

local function resume(c, worker)
  worker.rest_until = nil
  redis.call('HDEL', c.P .. 'worker:' .. worker.id, 'rest_until')
  pin(c, worker)
end

-- Count a failed or slow job, which began at began_ms, against a worker. Jobs from before its last strike count with that.
local function add_strike(c, id, pipeline, reason, began_ms)
  local key = c.P .. 'worker:' .. id
  local f = redis.call('HMGET', key, 'fault', 'struck_ms')
  if not f[1] or began_ms < tonumber(f[2] or 0) then
    return
  end

  local strikes, rest_ms = redis.call('HINCRBY', key, 'strikes', 1), 0
  redis.call('HSET', key, 'struck_ms', c.server_ms, 'pipeline', pipeline)
  redis.call('HSETNX', key, 'suspect_ms', string.format('%.0f', began_ms))
  if strikes >= REST.strikes_to_be_named then
    redis.call('HSET', key, 'odd', reason)
    redis.call('HSETNX', key, 'odd_ms', c.server_ms)
    rest_ms = math.min(REST.initial_ms * 2 ^ math.min(strikes - REST.strikes_to_be_named, 10), REST.max_ms)
  end
  step_back(c, read_worker(c, id), rest_ms)
end

local function clear_strikes(c, id)
  redis.call('HDEL', c.P .. 'worker:' .. id, 'strikes', 'passes', 'suspect_ms', 'pipeline', 'odd', 'odd_ms')
end

-- A job has succeeded, so the fault was with the other workers that failed it, unless they have succeeded since.
local function blame_earlier_workers(c, batch, detector, id)
  local pipeline = find_pipeline(batch)
  for _, failure in ipairs(read_failures(c, batch, detector).by) do
    if failure.id ~= id and failure.is_reported and read_last_success(c, failure.id, pipeline) < failure.at_ms then
      add_strike(c, failure.id, pipeline, failure.message, failure.at_ms)
    end
  end
  forget_failures(c, batch, detector)
end

local function is_much_longer(c, duration_ms, usual_ms)
  return duration_ms > REST.straggler_factor * usual_ms and duration_ms - usual_ms > REST.min_delay_ms * c.rate
end

local function describe_slowness(duration_ms, usual_ms)
  return string.format('a job takes it %.1f s, and others %.1f s', duration_ms / 1000, usual_ms / 1000)
end

-- The time that a peer needs for a job of a pipeline: that of its last one, or of its present one if that is longer.
local function measure_pace_ms(c, id, pipeline)
  local _, duration_ms = read_last_success(c, id, pipeline)
  local job = string.match(redis.call('HGET', c.P .. 'worker:' .. id, 'jobs') or '', '%S+')
  if job and find_pipeline((split_job(job))) == pipeline then
    local _, _, _, since = read_detector_lease(c, split_job(job))
    return math.max(duration_ms or 0, c.now - (since or c.now))
  end
  return duration_ms
end

-- Let a worker step back if its job takes much longer than those of its peers. Returns whether it does take that long.
-- The running mean only saves reading all peers, because it lags when all jobs become slower.
local function check_pace(c, id, batch, duration_ms)
  local pipeline = find_pipeline(batch)
  local mean_ms = tonumber(redis.call('HGET', c.P .. 'costs', pipeline) or '')
  if not mean_ms or not is_much_longer(c, duration_ms, mean_ms / 2) then
    return false
  end

  local pool, paces_ms = read_batch(c, batch, 'pool').pool, {}
  for _, peer in ipairs(pool ~= BUILD_POOL and list_sound_peers(c, id, pool) or {}) do
    paces_ms[#paces_ms + 1] = measure_pace_ms(c, peer, pipeline)
  end
  table.sort(paces_ms)
  local usual_ms = paces_ms[math.ceil((#paces_ms + 1) / 2)]
  if not usual_ms or not is_much_longer(c, duration_ms, usual_ms) then
    return false
  end
  add_strike(c, id, pipeline, describe_slowness(duration_ms, usual_ms), c.server_ms - duration_ms / c.rate)
  return true
end

-- Record that a worker has finished jobs of a batch, each of which took duration_ms.
local function record_success(c, worker, batch, detectors, duration_ms, is_slow)
  local key, pipeline, fields = c.P .. 'worker:' .. worker.id, find_pipeline(batch), {}
  redis.call('HSET', key, 'done:' .. pipeline, string.format('%.0f %.0f %s', c.server_ms, duration_ms, make_job_id(batch, detectors[1])))
  redis.call('HDEL', key, 'error')
  if worker.rest_until then
    return
  end

  if redis.call('HGET', key, 'pipeline') == pipeline and not is_slow then
    clear_strikes(c, worker.id)
  end
  for _, detector in ipairs(detectors) do
    append_pair(fields, detector, worker.id)
  end
  call_many('HSET', c.P .. 'affinity:' .. read_batch(c, batch, 'pool').pool, fields)
end
