-- A snapshot of the work, from which Python judges the workers and finds stoppages; see rapid/job_queue/work.py.

local Base = require("base")
local Handover = require("handover")
local Leases = require("leases")
local Marks = require("marks")
local Register = require("register")

local N_GATHERS_SEARCHED = 200

-- JSON cannot tell an empty list from an empty table, so both are left out.
local function unless_empty(items)
  return next(items) and items or nil
end

local function describe_job(c, id, job, limits_ms)
  local batch, detector = Base.split_job(job)
  if limits_ms[batch] == nil then
    local spec = Base.read_batch(c, batch, "spec").spec
    limits_ms[batch] = spec and cjson.decode(spec).time_limit_ms
  end
  local _, holder, _, since, state = Leases.read_detector_lease(c, batch, detector)
  if not limits_ms[batch] or holder ~= id or state ~= "held" then
    return nil
  end
  return {
    batch = batch,
    detector = tonumber(detector),
    elapsed_ms = (c.now - since) / c.rate,
    time_limit_ms = limits_ms[batch],
    is_first = redis.call("HEXISTS", c.P .. "worker:" .. id, "done:" .. Base.find_pipeline(batch)) == 0,
  }
end

local function describe_workers(c)
  local workers, limits_ms = {}, {}
  for _, id in ipairs(redis.call("ZRANGE", c.P .. "workers", 0, -1)) do
    local fields = Base.read_fields(
      c.P .. "worker:" .. id,
      "pools",
      "pinned",
      "host",
      "jobs",
      "error",
      "is_active",
      "is_resting",
      "is_judged",
      "admit_ms",
      "trial"
    )
    local jobs = Base.split_ids(fields.jobs)
    workers[#workers + 1] = {
      id = id,
      host = fields.host or "",
      pools = unless_empty(Base.split_list(fields.pools)),
      is_pinned = (fields.pinned or "") ~= "",
      is_active = fields.is_active == "1",
      is_resting = fields.is_resting == "1",
      is_judged = fields.is_judged == "1",
      is_new = fields.admit_ms ~= false,
      has_trial = fields.trial ~= false,
      n_jobs = #jobs,
      job = jobs[1] and describe_job(c, id, jobs[1], limits_ms),
      error = fields.error and cjson.decode(fields.error) or nil,
    }
  end
  return workers
end

local function describe_pool(c, pool)
  local n_jobs, attempted = Marks.count_waiting_jobs(c, pool)
  local retried = {}
  for _, job in ipairs(attempted) do
    local failures = Handover.read_failures(c, Base.split_job(job))
    if failures and failures.by[1].is_retried then
      retried[#retried + 1] = { first_ms = math.floor(failures.first_us / 1000), last = failures.by[1] }
    end
  end
  return { name = pool, n_jobs = n_jobs, retried = unless_empty(retried) }
end

local function describe_gathers(c)
  local gathers = {}
  local function add(batch, overdue_ms)
    local fields = Base.read_batch(c, batch, "due_since", "allowed_ms")
    gathers[#gathers + 1] = {
      due_since_ms = tonumber(fields.due_since or ""),
      allowed_ms = tonumber(fields.allowed_ms or ""),
      overdue_ms = overdue_ms,
    }
  end

  for _, batch in ipairs(Marks.list_open_timers(c, "G")) do
    add(batch, nil)
  end
  local due = redis.call(
    "ZRANGEBYSCORE",
    c.P .. "gathers",
    "-inf",
    c.now + Base.MAX_BACKOFF_MS,
    "WITHSCORES",
    "LIMIT",
    0,
    N_GATHERS_SEARCHED
  )
  for i = 1, #due, 2 do
    add(due[i], (c.now - due[i + 1]) / c.rate)
  end
  return gathers
end

-- work: Returns JSON.
Register.reading("work", function(c)
  local pools, marks = {}, {}
  for _, pool in ipairs(redis.call("SMEMBERS", c.P .. "pools")) do
    pools[#pools + 1] = describe_pool(c, pool)
  end
  for name, value in pairs(Base.read_hash(c.P .. "counters")) do
    if string.sub(name, 1, 1) == "_" then
      marks[name] = tonumber(value)
    end
  end

  return cjson.encode({
    now_ms = c.now,
    server_ms = c.server_ms,
    rate = c.rate,
    pools = unless_empty(pools),
    workers = unless_empty(describe_workers(c)),
    gathers = unless_empty(describe_gathers(c)),
    starting = unless_empty(redis.call("ZRANGEBYSCORE", c.P .. "starting", c.now - Base.STARTING_MS, "+inf")),
    marks = unless_empty(marks),
    mean_durations_ms = unless_empty(Base.read_hash(c.P .. "costs")),
    odd_workers = redis.call("GET", c.P .. "odd_workers") or nil,
  })
end)
