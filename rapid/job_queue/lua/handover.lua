-- Which workers have failed a job, and who may take it next.
--
-- A failure may be the job's or the machine's, and only another worker can tell which. So a failed job goes into the
-- pool's handover queue, from which any worker that has not failed it may take it, even one that is pinned to others.
-- If several have failed it, and none is known to work, it goes into the queue of doubted jobs instead. Only a worker
-- whose last job has not failed takes those.
--
-- The record of a job's failures has these fields:
--   n             the number of failures
--   first_us      the server's time of the first, as text
--   by            the last failure of each worker, the newest first
--   avoids_nodes  whether it waits for a worker on another node
--   needs_node    whether it would be given up, but only one node has tried it, and another is alive
--   is_doubted    whether it waits for a worker whose last job has not failed
--   is_open       whether any worker may take it
--   is_overdue    whether it has waited until its deadline, so that its next failure needs no confirmation

local Base = require("base")
local Roster = require("roster")
local Timers = require("timers")

local Handover = {}

local MAX_WORKERS = 8 -- A job that this many workers have failed is given up, whatever is known of them.
local HANDOVER_MS = 10000 -- the time for which a job waits for another worker
local MAX_HANDOVER_MS = 120000 -- the same, while nothing shows that the workers that have failed it work
local PAGES = { { first = 0, last = 7 }, { first = 8, last = 255 } } -- the ranks of the jobs that a claim searches
local MAX_ERROR_BYTES = 400

function Handover.read_failures(c, batch, detector)
  local text = redis.call("HGET", c.P .. "attempts:" .. batch, "failed:" .. detector)
  return text and cjson.decode(text) or nil
end

function Handover.write_failures(c, batch, detector, failures)
  redis.call("HSET", c.P .. "attempts:" .. batch, "failed:" .. detector, cjson.encode(failures))
end

function Handover.forget_failures(c, batch, detector)
  return redis.call("HDEL", c.P .. "attempts:" .. batch, "failed:" .. detector) == 1
end

-- The first line of a text, shortened between two words, so that no character is cut in two.
function Handover.shorten(text)
  local line = string.match(tostring(text), "^[^\n]*")
  return #line <= MAX_ERROR_BYTES and line or string.match(string.sub(line, 1, MAX_ERROR_BYTES), "^(.*) ") or ""
end

-- Record a failure with its worker, and return the job's record with it. The caller stores that record.
function Handover.add_failure(c, batch, detector, id, error_json)
  local error_fields, key, done = cjson.decode(error_json), c.P .. "worker:" .. id, "done:" .. Base.find_pipeline(batch)
  local worker = Base.read_fields(key, "host", "error", done)
  local failure = {
    id = id,
    host = worker.host or "",
    at_ms = c.server_ms,
    message = Handover.shorten(error_fields.message or error_fields.code or "failed"),
    store = type(error_fields.store) == "string" and error_fields.store or "",
    is_retried = error_fields.retry == "wait",
    is_reported = error_fields.retry ~= nil, -- A worker that has died reports nothing.
    has_finished_sibling = not worker.error and string.match(worker[done] or "", " (.*)") == batch,
  }
  if worker.host then
    redis.call("HSET", key, "error", cjson.encode(failure))
  end

  local failures = Handover.read_failures(c, batch, detector)
    or { n = 0, first_us = string.format("%.0f", c.us), by = {} }
  local workers = { failure }
  for _, earlier in ipairs(failures.by) do
    if earlier.id ~= id and #workers < MAX_WORKERS then
      workers[#workers + 1] = earlier
    end
  end
  failures.n, failures.by = failures.n + 1, workers
  return failures
end

-- Whether one of the workers that have failed a job is known to work. It has finished a job of the same pipeline since
-- the first failure, or one of the same exposure just before its own.
local function is_confirmed(c, batch, failures)
  for _, failure in ipairs(failures.by) do
    local done = redis.call("HGET", c.P .. "worker:" .. failure.id, "done:" .. Base.find_pipeline(batch)) or "0"
    if failure.has_finished_sibling or tonumber(string.match(done, "^%d+")) > tonumber(failures.first_us) then
      return true
    end
  end
  return false
end

-- Whether a pool has a worker that has not failed a job.
local function has_fresh_worker(c, pool, failures)
  local n_fresh = redis.call("ZCARD", c.P .. "active:" .. pool)
  if n_fresh > #failures.by then
    return true
  end
  for _, failure in ipairs(failures.by) do
    n_fresh = n_fresh - (redis.call("ZSCORE", c.P .. "active:" .. pool, failure.id) and 1 or 0)
  end
  return n_fresh > 0
end

local function has_fresh_node(c, pool, failures)
  local n_fresh, seen = redis.call("HLEN", c.P .. "nodes:" .. pool), {}
  if n_fresh > #failures.by then
    return true
  end
  for _, failure in ipairs(failures.by) do
    n_fresh = n_fresh - (seen[failure.host] and 0 or redis.call("HEXISTS", c.P .. "nodes:" .. pool, failure.host))
    seen[failure.host] = true
  end
  return n_fresh > 0
end

local function is_of_one_node(failures)
  for _, failure in ipairs(failures.by) do
    if failure.host ~= failures.by[1].host then
      return false
    end
  end
  return true
end

-- Whether another worker must try a job before its last failure counts. is_fatal says that it would be final.
function Handover.needs_other_worker(c, batch, pool, failures, is_fatal)
  local is_overdue = failures.is_overdue
  failures.is_overdue, failures.is_doubted = nil, nil
  failures.needs_node = is_fatal and is_of_one_node(failures) and has_fresh_node(c, pool, failures)
  if failures.needs_node then
    return true
  end
  if (is_fatal and is_overdue) or not has_fresh_worker(c, pool, failures) then
    return false
  end
  if #failures.by == 1 then
    return true
  end
  failures.is_doubted = is_fatal and #failures.by < MAX_WORKERS and not is_confirmed(c, batch, failures)
  return failures.is_doubted
end

local function may_take(worker, failures)
  if not failures or failures.is_open then
    return true
  end
  for _, failure in ipairs(failures.by) do
    if failure.id == worker.id or (failures.avoids_nodes and failure.host == worker.host) then
      return false
    end
  end
  return not (failures.is_doubted and worker.error)
end

function Handover.handover_key(c, pool)
  return c.P .. "queue:" .. pool .. ":handover"
end

function Handover.doubted_key(c, pool)
  return c.P .. "queue:" .. pool .. ":doubted"
end

-- Queue a job for any worker but those that have failed it. serve_common_queue() offers it to those that wait.
function Handover.hand_over(c, job, pool, score, failures_or_nil)
  local failures = failures_or_nil
  local key = failures and failures.is_doubted and Handover.doubted_key(c, pool) or Handover.handover_key(c, pool)
  if failures then
    failures.is_open = failures.is_overdue or not has_fresh_worker(c, pool, failures)
    failures.avoids_nodes = not failures.is_open and has_fresh_node(c, pool, failures)
    if failures.is_open then
      key = Handover.handover_key(c, pool)
    else
      Timers.set_timer(c, "O" .. job, c.now + HANDOVER_MS)
    end
    failures.since_ms = c.now
    local batch, detector = Base.split_job(job)
    Handover.write_failures(c, batch, detector, failures)
  end
  redis.call("ZADD", key, score, job)
  c.handed_over[#c.handed_over + 1] = { id = job, pool = pool, score = tonumber(score), key = key, failures = failures }
end

-- The first job that was handed over and that a worker may take, with its score and queue; nil if there is none.
function Handover.find_handed_over_job(c, worker, key)
  for _, page in ipairs(PAGES) do
    local entries = redis.call("ZREVRANGE", key, page.first, page.last, "WITHSCORES")
    for i = 1, #entries, 2 do
      if may_take(worker, Handover.read_failures(c, Base.split_job(entries[i]))) then
        return entries[i], tonumber(entries[i + 1])
      end
    end
    if #entries < 2 * (page.last - page.first + 1) then
      return nil
    end
  end
end

-- The first of some workers that is in one of some states and may take a job.
local function find_taker(c, ids, failures, state_or_nil)
  for _, id in ipairs(ids) do
    local worker = Base.read_fields(c.P .. "worker:" .. id, "state", "host", "error", "is_active")
    worker.id = id
    if worker.is_active and (state_or_nil or worker.state) == worker.state and may_take(worker, failures) then
      return id
    end
  end
end

-- Choose a waiting worker for a job that was handed over; nil if there is none. It is best if it has the detector's
-- calibs, and worst if it is needed for detectors of its own.
function Handover.choose_stand_in(c, job)
  local pool, detector = job.pool, select(2, Base.split_job(job.id))
  if redis.call("EXISTS", Roster.parked_key(c, pool, false), Roster.parked_key(c, pool, true)) == 0 then
    return nil
  end

  local preferred = Base.split_list(redis.call("HGET", c.P .. "pins:" .. pool, detector))
  preferred[#preferred + 1] = redis.call("HGET", c.P .. "affinity:" .. pool, detector) or nil
  local id = find_taker(c, preferred, job.failures, "parked")
  for _, is_pinned in ipairs({ false, true }) do
    for _, page in ipairs(PAGES) do
      id = id
        or find_taker(
          c,
          redis.call("ZRANGE", Roster.parked_key(c, pool, is_pinned), page.first, page.last),
          job.failures,
          "parked"
        )
    end
  end
  return id
end

-- At the deadline of a job that was handed over, leave it to any worker. It goes on waiting for a busy worker whose last
-- job has not failed, if nothing shows that those that have failed it work, and for a second node as long as there is
-- one. Returns its pool if it is queued anew.
function Handover.end_handover(c, job)
  local batch, detector = Base.split_job(job)
  local pool, failures = Base.read_batch(c, batch, "pool").pool, Handover.read_failures(c, batch, detector)
  local key = pool
    and failures
    and (failures.is_doubted and Handover.doubted_key(c, pool) or Handover.handover_key(c, pool))
  local score = key and not failures.is_open and redis.call("ZSCORE", key, job)
  if not score then
    return nil
  end

  local may_wait = c.now - failures.since_ms < MAX_HANDOVER_MS and not is_confirmed(c, batch, failures)
  local wanted = { by = failures.by, is_doubted = true }
  if
    (failures.needs_node and has_fresh_node(c, pool, failures))
    or (may_wait and find_taker(c, redis.call("ZRANGE", c.P .. "active:" .. pool, 0, -1), wanted))
  then
    failures.avoids_nodes = failures.avoids_nodes and has_fresh_node(c, pool, failures)
    Handover.write_failures(c, batch, detector, failures)
    Timers.set_timer(c, "O" .. job, c.now + HANDOVER_MS)
    return nil
  end

  failures.is_overdue = true
  Handover.hand_over(c, job, pool, score, failures)
  if key ~= Handover.handover_key(c, pool) then
    redis.call("ZREM", key, job)
  end
  return pool
end

return Handover
