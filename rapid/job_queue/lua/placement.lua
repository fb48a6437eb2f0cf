-- The assignment of jobs to workers.

local Base = require("base")
local Handover = require("handover")
local Queues = require("queues")
local Timers = require("timers")

local Placement = {}

local JOBS_PER_CLAIM = 256

-- The workers of a pool that are pinned to a detector (they process only certain detectors), as a comma-separated list.
-- The list is empty while all of them rest.
function Placement.pinned_to(c, pool, detector)
  c.pools[pool] = c.pools[pool] or Base.read_hash(c.P .. "pins:" .. pool)
  return c.pools[pool][detector]
end

function Placement.append_pair(list, first, second)
  list[#list + 1] = first
  list[#list + 1] = second
end

-- What the jobs with a score may do in the present worker mode.
local function describe_priority(c, pool, score)
  local current = Queues.is_current(c, pool, score)
  return {
    score = score,
    is_current = current,
    may_start = current or c.mode ~= "waiting",
  }
end

-- A job's owner is the worker that last succeeded with its detector, and has the calibrations in memory. Returns false for one
-- that is gone, rests or is pinned. limit is the number of jobs that it waits for.
local function read_owner(c, pool, id)
  if redis.call("ZSCORE", c.P .. "active:" .. pool, id) ~= "0" then
    return false
  end
  local limit = 0
  if redis.call("ZSCORE", c.P .. "parked:" .. pool, id) then
    limit = math.min(tonumber(redis.call("HGET", c.P .. "worker:" .. id, "limit") or "1"), JOBS_PER_CLAIM)
  end
  return { limit = limit, starting = {}, reserved = {} }
end

-- Whether an owner starts a job at once. It takes one job of the backlog, or several current ones with the same score.
local function can_start(owner, priority)
  if not priority.may_start or #owner.starting >= owner.limit then
    return false
  end
  return #owner.starting == 0 or (priority.is_current and owner.score == priority.score)
end

-- Choose the placement of each job, without writing anything. Returns the pinned jobs, the owners by id with their jobs,
-- and the entries for the common queue.
local function place_jobs(c, batch, detectors, pool, score, score_of_detector)
  local pinned, owners, pooled, priorities = {}, {}, {}, {}
  local affinity = Base.query_many("HMGET", c.P .. "affinity:" .. pool, detectors)
  local pins_of_job = Base.query_many("HMGET", c.P .. "pins:" .. pool, detectors)

  for i, detector in ipairs(detectors) do
    local job = Base.make_job_id(batch, detector)
    local job_score = score_of_detector[detector] or score
    local priority = priorities[job_score] or describe_priority(c, pool, job_score)
    priorities[job_score] = priority

    local pins = pins_of_job[i]
    local owner_id = affinity[i]
    if owner_id and owners[owner_id] == nil then
      owners[owner_id] = read_owner(c, pool, owner_id)
    end
    local owner = owners[owner_id]

    if pins then
      table.insert(pinned, { id = job, detector = detector, priority = priority, pins = pins })
    elseif not owner then
      Placement.append_pair(pooled, job_score, job)
    elseif can_start(owner, priority) then
      table.insert(owner.starting, job)
      owner.score = job_score
    else
      Placement.append_pair(owner.reserved, job_score, job)
      owner.is_preempted = owner.is_preempted or priority.is_current
    end
  end
  return pinned, owners, pooled
end

-- Give a job to a waiting worker that is pinned to its detector, or else queue it for them. Returns whether it started.
local function assign_pinned_job(c, pool, job)
  local priority = job.priority
  if job.pins == "," then
    Handover.hand_over(c, job.id, pool, priority.score)
    return false
  end

  for id in string.gmatch(job.pins, "[^,]+") do
    if priority.may_start and redis.call("HGET", c.P .. "worker:" .. id, "state") == "parked" then
      Queues.lease_to_parked_worker(c, { job.id }, Queues.read_worker(c, id), pool, priority.score)
      return true
    end
  end

  redis.call("ZADD", c.P .. "pinned:" .. pool .. ":" .. job.detector, priority.score, job.id)
  for id in string.gmatch(job.pins, "[^,]+") do
    if priority.is_current and Queues.ask_to_preempt(c, id, pool) then
      break
    end
  end
  return false
end

-- Queue the jobs of busy owners. Other workers may take them after grace_ms.
local function reserve_jobs(c, batch, pool, owners, grace_ms)
  local entries, owner_of_job = {}, {}
  for id, owner in pairs(owners) do
    local reserved = owner and owner.reserved or {}
    Base.call_many("ZADD", c.P .. "own:" .. pool .. ":" .. id, reserved)
    for i = 1, #reserved, 2 do
      Placement.append_pair(entries, reserved[i], reserved[i + 1])
      Placement.append_pair(owner_of_job, reserved[i + 1], id)
    end
    if grace_ms > 0 and owner and owner.is_preempted then
      -- A waiting worker takes the job after grace_ms, which is better than ending an afterburner.
      if c.mode == "preempting" or redis.call("EXISTS", c.P .. "parked:" .. pool) == 0 then
        Queues.ask_to_preempt(c, id, pool)
      end
    end
  end
  Base.call_many("HSET", c.P .. "owners:" .. pool, owner_of_job)

  if grace_ms <= 0 then
    return Base.call_many("ZADD", c.P .. "queue:" .. pool, entries)
  end
  Base.call_many("ZADD", c.P .. "held:" .. pool, entries)
  if #entries > 0 and not redis.call("ZSCORE", c.P .. "timers", "H" .. batch) then
    Timers.set_timer(c, "H" .. batch, c.now + grace_ms)
  end
end

-- Distribute a batch's jobs: to their pinned workers, to their owners, or to the common queue, which serve_common_queue()
-- serves. The scores override that of the batch for single detectors. Returns the number of
-- started jobs.
function Placement.distribute_jobs(c, batch, detectors, pool, score, grace_ms, scores_or_nil)
  local pinned, owners, pooled = place_jobs(c, batch, detectors, pool, score, scores_or_nil or {})

  Base.call_many("ZADD", c.P .. "queue:" .. pool, pooled)
  reserve_jobs(c, batch, pool, owners, grace_ms)

  local started = 0
  for id, owner in pairs(owners) do
    if owner and #owner.starting > 0 then
      Queues.lease_to_parked_worker(c, owner.starting, Queues.read_worker(c, id), pool, owner.score)
      started = started + #owner.starting
    end
  end
  for _, job in ipairs(pinned) do
    if assign_pinned_job(c, pool, job) then
      started = started + 1
    end
  end
  return started
end

-- Give the jobs that this call has handed over to waiting workers. Returns the number of started jobs.
local function serve_handed_over_jobs(c, pool)
  local jobs, others, started = {}, {}, 0
  for _, job in ipairs(c.handed_over) do
    table.insert(job.pool == pool and jobs or others, job)
  end
  c.handed_over = others
  table.sort(jobs, function(first, second)
    return first.score > second.score
  end)

  for _, job in ipairs(jobs) do
    local id = (c.mode ~= "waiting" or Queues.is_current(c, pool, job.score)) and Handover.choose_stand_in(c, job)
    if id and redis.call("ZREM", job.key, job.id) == 1 then
      Queues.lease_to_parked_worker(c, { job.id }, Queues.read_worker(c, id), pool, job.score)
      started = started + 1
    end
  end
  return started
end

-- Give jobs of the handover queue and of the common queue to waiting workers. Also ask busy workers to give up
-- backlog jobs for the current ones that remain. Returns the number of started jobs.
function Placement.serve_common_queue(c, pool)
  local P, started = c.P, serve_handed_over_jobs(c, pool)
  local queue, parked = P .. "queue:" .. pool, P .. "parked:" .. pool
  while true do
    local job, score = unpack(redis.call("ZREVRANGE", queue, 0, 0, "WITHSCORES"))
    if not job then
      return started
    end
    if c.mode == "waiting" and not Queues.is_current(c, pool, tonumber(score)) then
      return started
    end
    local id = redis.call("ZRANGE", parked, 0, 0)[1]
    if not id then
      break
    end
    local worker = Queues.read_worker(c, id)
    if worker then
      local _, detector = Base.split_job(job)
      Queues.unqueue(c, job, pool, detector)
      Queues.lease_to_parked_worker(c, { job }, worker, pool, tonumber(score))
      started = started + 1
    else
      redis.call("ZREM", parked, id)
    end
  end
  if redis.call("EXISTS", P .. "stealable:" .. pool) == 1 then
    local wanted = redis.call("ZCOUNT", queue, Queues.min_current_score(c, pool), "+inf")
      - redis.call("ZCARD", P .. "preempting:" .. pool)
    while wanted > 0 do
      -- Preempt the job that began last, because it loses the least work.
      local id = redis.call("ZREVRANGE", P .. "stealable:" .. pool, 0, 0)[1]
      if not id then
        break
      end
      redis.call("ZREM", P .. "stealable:" .. pool, id)
      if Queues.ask_to_preempt(c, id, pool) then
        wanted = wanted - 1
      end
    end
  end
  return started
end

-- Whether one job goes before another. Processing an image takes a second or two. Building a master calibration takes ten
-- times as long, cannot be interrupted, and may need that image. So the images of the same night go before a build,
-- except for detectors that were deferred to the backlog.
local function goes_before(one, other)
  if (one.pool == Base.BUILD_POOL) ~= (other.pool == Base.BUILD_POOL) then
    local image = one.pool == Base.BUILD_POOL and other or one
    if
      image.score % 2 == 1
      and math.floor(one.score / Base.SCORES_PER_NIGHT) == math.floor(other.score / Base.SCORES_PER_NIGHT)
    then
      return image == one
    end
  end
  if one.current ~= other.current then
    return one.current
  end
  return one.score > other.score
end

-- Lease the newest job that a worker may take now; nil if there is none. With a limit above one, lease up to that many
-- jobs of the newest exposure from the same queue, for jobs that take less time than a claim. Backlog jobs are leased
-- one by one, so that they can be preempted one by one.
function Placement.lease_next_jobs(c, worker, limit)
  local P, best = c.P, nil
  local waiting = c.mode == "waiting"
  local function offer(job, score, key, pool, place)
    local found =
      { job = job, score = score, pool = pool, current = Queues.is_current(c, pool, score), key = key, place = place }
    -- With equal scores the worker's own queue, which comes first, wins.
    if (found.current or not waiting) and (not best or goes_before(found, best)) then
      best = found
    end
  end
  local function consider(key, pool, place)
    local job, score = unpack(redis.call("ZREVRANGE", key, 0, 0, "WITHSCORES"))
    if job then
      offer(job, tonumber(score), key, pool, place)
    end
  end
  if worker.is_resting or worker.admit_ms then
    return nil
  end
  for _, pool in ipairs(worker.pools) do
    if worker.pinned then
      for _, detector in ipairs(worker.pinned) do
        consider(P .. "pinned:" .. pool .. ":" .. detector, pool, "pinned")
      end
    else
      consider(P .. "own:" .. pool .. ":" .. worker.id, pool, "own")
      consider(P .. "queue:" .. pool, pool, "queue")
    end
    local handover, doubted = Handover.handover_key(c, pool), Handover.doubted_key(c, pool)
    if redis.call("EXISTS", handover, doubted) > 0 then
      for _, key in ipairs({ handover, not worker.error and doubted or nil }) do
        local job, score = Handover.find_handed_over_job(c, worker, key)
        if job then
          offer(job, score, key, pool, "handover")
        end
      end
    end
  end
  if not best then
    return nil
  end
  local jobs = { best.job }
  if limit > 1 and best.current and best.place ~= "handover" then
    if best.place == "queue" then
      -- Leave a share to the other workers, so that all finish at about the same time.
      limit = math.min(limit, math.ceil(redis.call("ZCARD", best.key) / (2 * redis.call("ZCARD", P .. "workers"))))
    end
    local batch = Base.split_job(best.job)
    local entries = redis.call("ZREVRANGE", best.key, 1, math.min(limit, JOBS_PER_CLAIM) - 1, "WITHSCORES")
    for i = 1, limit > 1 and #entries or 0, 2 do
      if tonumber(entries[i + 1]) == best.score and Base.split_job(entries[i]) == batch then
        jobs[#jobs + 1] = entries[i]
      end
    end
  end
  Queues.unqueue_all(c, jobs, best)
  return Queues.lease(c, jobs, worker, best.pool, best.score)
end

return Placement
