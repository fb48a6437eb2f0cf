-- The job queue of one instrument. KEYS[1] is its prefix, "rapid:{INSTRUMENT}:"; the braces put all keys of an instrument
-- into one cluster slot. Every function is one atomic transition. Keys, types and expiry: rapid/job_queue/keys.py.
-- Each file is a module. rapid/job_queue/library.py joins them, and defines require, FORMAT and LIBRARY.
-- A parameter whose name ends in _or_nil may be left out.
--
-- Terms used in all of these files:
--   c        context of one call: P is the key prefix, now the job queue's time (ms); the other fields cache values
--   batch    id of a batch (all jobs of one pipeline on one exposure)
--   detector a detector's number as a string
--   job      id of a job: the batch id, a dot, and the detector's number with three digits
--   gather   the step that combines the results of a batch's detectors into a summary
--   current  a job of its pool's newest exposure; all other jobs are backlog
--   order    the sort key of an exposure, which grows with time
--   score    order * 2 + 1, or order * 2 for jobs that are forced into the backlog. Higher scores go first, so one sorted
--            set gives "current before backlog, newest exposure first", and no job moves when a newer exposure arrives.
--   lease    a worker's temporary claim on a job: token|worker|class|since|state. The class is current or backlog, and
--            the state is held, done, failed, released or expired.
--   settled  a detector for which the gather no longer waits, with or without a result
--   trimmed  a batch that no longer has the entries of its ended jobs; see trimming.lua
--   parked   an idle worker that is blocked, waiting for a job
--   resting  a worker that takes no job, because the leading head has found it odd; see rests.lua
--   active   a worker that neither rests nor is silent
--   timer    member of the sorted set of timers: a letter and the id of its object:
--            L job lease ends, R job is retried, H reservation of a batch's jobs for their preferred workers ends,
--            G gather lease ends, X batch leaves the backlog, B batch is deleted, W worker's heartbeat is overdue,
--            O a job no longer avoids the workers that have failed it,
--            M worker mode has changed, D dead letter (record of a failed job) is deleted

local Base = {}

local MAX_EVENTS = 20000
local MAX_SHARED_EVENT_BYTES = 4000 -- the stream is limited by its number of entries, so each must be small
Base.WAKE_TTL_MS = 60000
Base.INITIAL_BACKOFF_MS = 1000 -- initial backoff while a raw or a store is unavailable
Base.MAX_BACKOFF_MS = 30000
local FROZEN_POLL_MS = 1000 -- polling interval while the clock is stopped
local MIN_LEASE_MS = 1500 -- minimum lease in real time on a fast clock, because a process may have to wait for a CPU
Base.EXPIRED_CODE = "expired" -- in place of the reason of a superseded detector whose job has left the backlog
Base.BUILD_POOL = "build" -- the pool of jobs that combine exposures into calibs
Base.AFTERBURNER_PATTERN = "_after$" -- matches the id of an afterburner's batch
Base.SCORES_PER_NIGHT = 200000 -- two scores for each of a night's 100,000 exposure numbers
Base.STARTING_MS = 30000 -- three times the interval between the reports of a starting worker
Base.MAX_MISSED_LEASES = 3 -- a worker without a heartbeat for this many lease periods is removed

function Base.refused(code, what)
  return redis.error_reply("RAPID " .. code .. " " .. what)
end

function Base.read_hash(key)
  local flat, fields = redis.call("HGETALL", key), {}
  for i = 1, #flat, 2 do
    fields[flat[i]] = flat[i + 1]
  end
  return fields
end

-- Read some fields of a hash into a table by name. A field that is not set is false.
function Base.read_fields(key, ...)
  local names, values, fields = { ... }, redis.call("HMGET", key, ...), {}
  for i = 1, #names do
    fields[names[i]] = values[i]
  end
  return fields
end

-- Return a list with the names and values of a table in turn.
function Base.flatten(fields)
  local flat = {}
  for name, value in pairs(fields) do
    flat[#flat + 1] = name
    flat[#flat + 1] = value
  end
  return flat
end

function Base.write_fields(key, fields)
  redis.call("HSET", key, unpack(Base.flatten(fields)))
end

function Base.context(keys)
  local control, seconds, microseconds = Base.read_hash(keys[1] .. "control"), unpack(redis.call("TIME"))
  local server_ms = seconds * 1000 + math.floor(microseconds / 1000)
  local rate, now = tonumber(control.clock_rate or "") or 1, tonumber(control.clock_at or "")
  if not now then
    now = (tonumber(control.clock_offset or "") or 0)
      + (control.clock_rate and math.floor(control.clock_zero + (server_ms - control.clock_since) * rate) or server_ms)
  end
  return {
    P = keys[1],
    keys = keys,
    now = now,
    server_ms = server_ms,
    rate = rate,
    us = seconds * 1000000 + microseconds,
    control = control,
    mode = control.mode or "consuming",
    newest = {},
    pools = {},
    batches = {},
    handed_over = {},
  }
end

-- Convert a wait on the job queue's clock, which runs faster in a replay (clock_rate), to real time. While the clock is
-- stopped, processes are woken when it is advanced, and also poll once a second.
function Base.real_ms(c, wait_ms)
  if c.control.clock_at and wait_ms > 0 then
    return math.max(wait_ms, FROZEN_POLL_MS)
  end
  return c.rate == 1 and wait_ms or math.ceil(wait_ms / c.rate)
end

-- The duration of a lease on the job queue's clock. It is longer on a fast clock, because heartbeats cannot keep up.
function Base.lease_time(c, lease_ms)
  return c.rate > 1 and math.max(tonumber(lease_ms), MIN_LEASE_MS * c.rate) or tonumber(lease_ms)
end

-- The duration of a lease in real time, even if the clock is stopped.
function Base.real_lease_ms(c, lease_ms)
  return math.floor(Base.lease_time(c, lease_ms) / c.rate)
end

function Base.emit(c, kind, batch, detector, data)
  redis.call(
    "XADD",
    c.P .. "events",
    "MAXLEN",
    "~",
    MAX_EVENTS,
    "*",
    "kind",
    kind,
    "at_ms",
    c.now,
    "batch",
    batch or "",
    "detector",
    detector or "",
    "data",
    data or "{}"
  )
end

-- Emit the events of some detectors as one entry, with comma-separated detectors and a list of data. Readers split it.
local function emit_together(c, kind, batch, detectors, data, first, last)
  if first == last then
    return Base.emit(c, kind, batch, detectors[first], data[first])
  end
  Base.emit(
    c,
    kind,
    batch,
    table.concat(detectors, ",", first, last),
    "[" .. table.concat(data, ",", first, last) .. "]"
  )
end

-- Emit the events of several detectors, in as few entries as their size allows.
function Base.emit_all(c, kind, batch, detectors, data)
  local first, n_bytes = 1, 0
  for i = 1, #detectors do
    if i > first and n_bytes + #data[i] > MAX_SHARED_EVENT_BYTES then
      emit_together(c, kind, batch, detectors, data, first, i - 1)
      first, n_bytes = i, 0
    end
    n_bytes = n_bytes + #data[i]
  end
  emit_together(c, kind, batch, detectors, data, first, #detectors)
end

function Base.count(c, what, n_or_nil)
  redis.call("HINCRBY", c.P .. "counters", what, n_or_nil or 1)
end

-- Call a command with many arguments, in pieces that fit Lua's stack.
function Base.call_many(command, key, arguments)
  for from = 1, #arguments, 1000 do
    redis.call(command, key, unpack(arguments, from, math.min(from + 999, #arguments)))
  end
end

-- Like call_many, for commands that return a list. Returns the concatenated replies.
function Base.query_many(command, key, arguments)
  local answers = {}
  for from = 1, #arguments, 1000 do
    local answer = redis.call(command, key, unpack(arguments, from, math.min(from + 999, #arguments)))
    for i = 1, #answer do
      answers[from + i - 1] = answer[i]
    end
  end
  return answers
end

function Base.read_batch(c, batch, ...)
  return Base.read_fields(c.P .. "batch:" .. batch, ...)
end

-- Marks are times and orders that are kept among the counters; see marks.lua.
function Base.read_mark(c, name)
  return tonumber(redis.call("HGET", c.P .. "counters", name) or "")
end

function Base.set_mark(c, name)
  redis.call("HSET", c.P .. "counters", name, string.format("%.0f", c.server_ms))
end

function Base.is_leader_token(c, token)
  local leading = redis.call("HGET", c.P .. "leader", "token")
  return not leading or tonumber(leading) <= tonumber(token)
end

local function split(text, pattern)
  local list = {}
  for word in string.gmatch(text or "", pattern) do
    list[#list + 1] = word
  end
  return list
end

-- Split a space-separated list of ids.
function Base.split_ids(text)
  return split(text, "%S+")
end

-- Split a comma-separated list.
function Base.split_list(text)
  return split(text, "[^,]+")
end

function Base.has_item(list, item)
  return string.find("," .. (list or "") .. ",", "," .. item .. ",", 1, true) ~= nil
end

function Base.find_pipeline(batch)
  return string.match(batch, "([^.]*)$")
end

function Base.split_job(job)
  local batch, detector = string.match(job, "^(.*)%.(%d+)$")
  return batch, tostring(tonumber(detector))
end

function Base.make_job_id(batch, detector)
  return batch .. "." .. string.format("%03d", detector)
end

-- Fencing tokens only grow, even after a flush or a truncated append-only file, so an old token never becomes valid again.
-- They are at least the time in microseconds. They are strings, because JSON would lose the last digits of a number.
function Base.next_tokens(c, n)
  local last = math.max(tonumber(redis.call("GET", c.P .. "fence") or "0"), c.us) + n
  redis.call("SET", c.P .. "fence", string.format("%.0f", last))
  local tokens = {}
  for i = 1, n do
    tokens[i] = string.format("%.0f", last - n + i)
  end
  return tokens
end

function Base.wake(c, name)
  if redis.call("LLEN", c.P .. name) == 0 then
    redis.call("LPUSH", c.P .. name, "1")
    redis.call("PEXPIRE", c.P .. name, Base.WAKE_TTL_MS)
  end
end

return Base
