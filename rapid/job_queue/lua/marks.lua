-- Record since when work waits, and when some has last succeeded. rapid/coordination/health/waits.py interprets this.
--
-- The times are those of the server, because a replay may speed up the job queue's clock. They are among the counters,
-- because every role may write that key: _since:POOL, _summarised_ms and _stepped_ms. Work that is given up no longer
-- waits, so the first and the last failure since a success are kept too: _failing_ms and _failed_ms for the summaries,
-- and the same with the suffix :POOL:PIPELINE for jobs. With that suffix, _given_up is the order of the newest exposure
-- that has lost a job.

local Base = require("base")
local Handover = require("handover")
local Queues = require("queues")

local Marks = {}

local OPEN_TIMERS_MS = 600000 -- no lease or backoff lasts longer
local RECENT_SUCCESS_MS = 5000
local FAILURE_GAP_MS = 900000 -- failures within this time are one series, which allows for long exposures

-- Returns the numbers of a pool's queued jobs that are current, and of all, and the lowest score.
function Marks.count_queued_jobs(c, pool)
  local keys =
    { c.P .. "queue:" .. pool, c.P .. "held:" .. pool, Handover.handover_key(c, pool), Handover.doubted_key(c, pool) }
  local n_current, n_all, lowest = 0, 0, nil
  for _, detector in ipairs(redis.call("HKEYS", c.P .. "pins:" .. pool)) do
    keys[#keys + 1] = c.P .. "pinned:" .. pool .. ":" .. detector
  end
  for _, key in ipairs(keys) do
    local _, score = unpack(redis.call("ZRANGE", key, 0, 0, "WITHSCORES"))
    if score then
      n_all = n_all + redis.call("ZCARD", key)
      n_current = n_current + redis.call("ZCOUNT", key, Queues.min_current_score(c, pool), "+inf")
      lowest = math.min(lowest or math.huge, tonumber(score))
    end
  end
  return n_current, n_all, lowest
end

-- The ids of the timers of some kinds that are due soon.
function Marks.list_open_timers(c, letters)
  local ids = {}
  c.open_timers = c.open_timers or redis.call("ZRANGEBYSCORE", c.P .. "timers", "-inf", c.now + OPEN_TIMERS_MS)
  for _, timer in ipairs(c.open_timers) do
    if string.find(letters, string.sub(timer, 1, 1), 1, true) then
      ids[#ids + 1] = string.sub(timer, 2)
    end
  end
  return ids
end

-- Returns the number of a pool's jobs that should be worked on, and the list of those that run or wait for a retry.
function Marks.count_waiting_jobs(c, pool)
  local attempted, pools = {}, {}
  for _, job in ipairs(Marks.list_open_timers(c, "LR")) do
    local batch = Base.split_job(job)
    pools[batch] = pools[batch] or Base.read_batch(c, batch, "pool").pool
    if pools[batch] == pool then
      attempted[#attempted + 1] = job
    end
  end

  local n_current, n_all = Marks.count_queued_jobs(c, pool)
  local takes_backlog = c.mode ~= "waiting" and redis.call("EXISTS", c.P .. "active:" .. pool) == 1
  return #attempted + (takes_backlog and n_all or n_current), attempted
end

-- Call this before new jobs are queued. Their wait begins now, unless earlier ones still wait.
function Marks.note_new_jobs(c, pool)
  if c.noted_pool ~= pool then
    local since_ms = Base.read_mark(c, "_since:" .. pool)
    if
      not since_ms or (math.abs(c.server_ms - since_ms) > RECENT_SUCCESS_MS and Marks.count_waiting_jobs(c, pool) == 0)
    then
      Base.set_mark(c, "_since:" .. pool)
    end
    c.noted_pool = pool
  end
end

function Marks.note_failure(c, suffix)
  if c.server_ms - (Base.read_mark(c, "_failed_ms" .. suffix) or 0) > FAILURE_GAP_MS then
    Base.set_mark(c, "_failing_ms" .. suffix)
  end
  Base.set_mark(c, "_failed_ms" .. suffix)
end

-- Note a job of a new exposure that has failed permanently. Each exposure counts once, so that one bad raw is no stoppage,
-- however often it is retried.
function Marks.note_given_up_job(c, pool, pipeline, order)
  local suffix = ":" .. pool .. ":" .. pipeline
  if tonumber(order) > (Base.read_mark(c, "_given_up" .. suffix) or 0) then
    redis.call("HSET", c.P .. "counters", "_given_up" .. suffix, order)
    Marks.note_failure(c, suffix)
  end
end

-- The jobs of a worker's other pools only wait for their turn, but a success ends only the failures of its own pipeline.
function Marks.note_finished_job(c, worker, pool, pipeline)
  for _, its_pool in ipairs(worker.pools) do
    Base.set_mark(c, "_since:" .. its_pool)
  end
  local suffix = ":" .. pool .. ":" .. pipeline
  redis.call("HDEL", c.P .. "counters", "_failing_ms" .. suffix, "_failed_ms" .. suffix, "_given_up" .. suffix)
end

function Marks.note_summary(c)
  Base.set_mark(c, "_summarised_ms")
  redis.call("HDEL", c.P .. "counters", "_failing_ms", "_failed_ms")
end

return Marks
