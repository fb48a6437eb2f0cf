#!lua name=rapid_v1
-- The job queue of one instrument. KEYS[1] is its prefix, "rapid:{INSTRUMENT}:"; the braces put all keys of an instrument
-- into one cluster slot. Every function is one atomic transition. Keys, types and expiry: rapid/job_queue/keys.py.
--
-- Terms used in all of these files:
--   c        context of one call: P is the key prefix, now the job queue's time (ms); the other fields cache values
--   f        the values of the hash fields that the preceding HMGET has read, in the same order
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
--   trimmed  a batch that no longer has the entries of its ended jobs; see 17_trimming.lua
--   parked   an idle worker that is blocked, waiting for a job
--   resting  a worker that takes no job, because it has failed where others succeed; see 18_rests.lua
--   timer    member of the sorted set of timers: a letter and the id of its object:
--            L job lease ends, R job is retried, H reservation of a batch's jobs for their preferred workers ends,
--            G gather lease ends, X batch leaves the backlog, B batch is deleted, W worker's heartbeat is overdue,
--            M worker mode has changed, D dead letter (record of a failed job) is deleted

local MAX_EVENTS = 20000
local MAX_SHARED_EVENT_BYTES = 4000 -- the stream is limited by its number of entries, so each must be small
local MAX_DEAD_LETTERS = 5000
local DEAD_LETTER_TTL_MS = 10 * 86400000
local MAX_RECENT_BATCHES = 5000
local WAKE_TTL_MS = 60000
local NEWEST_TTL_MS = 3600000 -- limits how long an exposure with a wrong, future date can turn all others into backlog
local TIMERS_PER_TICK = 500
local JOBS_PER_CLAIM = 256
local NEWEST_JOB_WEIGHT = 0.1 -- weight of the newest job in the moving average of job durations
local MAX_GATHER_FAILURES = 5
local INITIAL_BACKOFF_MS = 1000 -- initial backoff while a raw or a store is unavailable
local MAX_BACKOFF_MS = 30000
local FROZEN_POLL_MS = 1000 -- polling interval while the clock is stopped
local MIN_LEASE_MS = 1500 -- minimum lease in real time on a fast clock, because a process may have to wait for a CPU
local EXPIRED_CODE = 'expired' -- in place of the reason of a superseded detector whose job has left the backlog
local BUILD_POOL = 'build' -- the pool of jobs that combine exposures into calibs
local SCORES_PER_NIGHT = 200000 -- two scores for each of a night's 100,000 exposure numbers
local STARTING_MS = 30000 -- three times the interval between the reports of a starting worker
local MAX_MISSED_LEASES = 3 -- a worker without a heartbeat for this many lease periods is removed

-- A server that is out of memory refuses functions without these flags. Those that finish, delete or read something must
-- still run, because nothing else frees the job queue's memory. Functions that add work have no flag, and are refused.
local function register_freeing(name, callback)
  redis.register_function{function_name = name, callback = callback, flags = {'allow-oom'}}
end

local function register_reading(name, callback)
  redis.register_function{function_name = name, callback = callback, flags = {'no-writes'}}
end

local function context(keys)
  local t, control = redis.call('TIME'), {}
  local flat = redis.call('HGETALL', keys[1] .. 'control')
  for i = 1, #flat, 2 do
    control[flat[i]] = flat[i + 1]
  end
  local server_ms = t[1] * 1000 + math.floor(t[2] / 1000)
  local rate, now = tonumber(control.clock_rate or '') or 1, tonumber(control.clock_at or '')
  if not now then
    now = (tonumber(control.clock_offset or '') or 0) + (control.clock_rate and
      math.floor(control.clock_zero + (server_ms - control.clock_since) * rate) or server_ms)
  end
  return {P = keys[1], now = now, server_ms = server_ms, rate = rate, us = t[1] * 1000000 + t[2], control = control, mode = control.mode or 'consuming', newest = {}, pools = {}, batches = {}}
end

-- Convert a wait on the job queue's clock, which runs faster in a replay (clock_rate), to real time. While the clock is
-- stopped, processes are woken when it is advanced, and also poll once a second.
local function real_ms(c, wait_ms)
  if c.control.clock_at and wait_ms > 0 then
    return math.max(wait_ms, FROZEN_POLL_MS)
  end
  return c.rate == 1 and wait_ms or math.ceil(wait_ms / c.rate)
end

-- The duration of a lease on the job queue's clock. It is longer on a fast clock, because heartbeats cannot keep up.
local function lease_time(c, lease_ms)
  return c.rate > 1 and math.max(tonumber(lease_ms), MIN_LEASE_MS * c.rate) or tonumber(lease_ms)
end

-- The duration of a lease in real time, even if the clock is stopped.
local function real_lease_ms(c, lease_ms)
  return math.floor(lease_time(c, lease_ms) / c.rate)
end

local function refused(code, what)
  return redis.error_reply('RAPID ' .. code .. ' ' .. what)
end

local function emit(c, kind, batch, detector, data)
  redis.call('XADD', c.P .. 'events', 'MAXLEN', '~', MAX_EVENTS, '*', 'kind', kind, 'at_ms', c.now,
    'batch', batch or '', 'detector', detector or '', 'data', data or '{}')
end

-- Emit the events of some detectors as one entry, with comma-separated detectors and a list of data. Readers split it.
local function emit_together(c, kind, batch, detectors, data, first, last)
  if first == last then
    return emit(c, kind, batch, detectors[first], data[first])
  end
  emit(c, kind, batch, table.concat(detectors, ',', first, last), '[' .. table.concat(data, ',', first, last) .. ']')
end

-- Emit the events of several detectors, in as few entries as their size allows.
local function emit_all(c, kind, batch, detectors, data)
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

local function count(c, what, n)
  redis.call('HINCRBY', c.P .. 'counters', what, n or 1)
end

-- Call a command with many arguments, in pieces that fit Lua's stack.
local function call_many(command, key, arguments)
  for from = 1, #arguments, 1000 do
    redis.call(command, key, unpack(arguments, from, math.min(from + 999, #arguments)))
  end
end

-- Like call_many, for commands that return a list. Returns the concatenated replies.
local function query_many(command, key, arguments)
  local answers = {}
  for from = 1, #arguments, 1000 do
    local answer = redis.call(command, key, unpack(arguments, from, math.min(from + 999, #arguments)))
    for i = 1, #answer do
      answers[from + i - 1] = answer[i]
    end
  end
  return answers
end

-- Read fields of a batch into a table by name. A field that is not set is false, as are all those of an unknown batch.
local function read_batch(c, batch, ...)
  local values, fields = redis.call('HMGET', c.P .. 'batch:' .. batch, ...), {}
  for i, name in ipairs({...}) do
    fields[name] = values[i]
  end
  return fields
end

local function split_job(job)
  local batch, detector = string.match(job, '^(.*)%.(%d+)$')
  return batch, tostring(tonumber(detector))
end

local function make_job_id(batch, detector)
  return batch .. '.' .. string.format('%03d', detector)
end

-- Fencing tokens only grow, even after a flush or a truncated append-only file, so an old token never becomes valid again.
-- They are at least the time in microseconds. They are strings, because JSON would lose the last digits of a number.
local function next_tokens(c, n)
  local last = math.max(tonumber(redis.call('GET', c.P .. 'fence') or '0'), c.us) + n
  redis.call('SET', c.P .. 'fence', string.format('%.0f', last))
  local tokens = {}
  for i = 1, n do
    tokens[i] = string.format('%.0f', last - n + i)
  end
  return tokens
end

local function wake(c, name)
  if redis.call('LLEN', c.P .. name) == 0 then
    redis.call('LPUSH', c.P .. name, '1')
    redis.call('PEXPIRE', c.P .. name, WAKE_TTL_MS)
  end
end

-- Timers -----------------------------------------------------------------------

local function set_timer(c, timer, when)
  redis.call('ZADD', c.P .. 'timers', when, timer)
  if redis.call('ZRANGE', c.P .. 'timers', 0, 0)[1] == timer then
    wake(c, 'keeper_wake') -- this is now the earliest timer, so the process that runs the timers must wake sooner
  end
end

-- Set timers of one kind for several jobs to the same time.
local function set_job_timers(c, letter, jobs, when)
  local entries = {}
  for i, job in ipairs(jobs) do
    entries[2 * i - 1], entries[2 * i] = when, letter .. job
  end
  call_many('ZADD', c.P .. 'timers', entries)
  local first = redis.call('ZRANGE', c.P .. 'timers', 0, 0)[1]
  if string.sub(first, 1, 1) == letter then
    for _, job in ipairs(jobs) do
      if first == letter .. job then
        wake(c, 'keeper_wake')
      end
    end
  end
end

local function clear_timer(c, timer)
  redis.call('ZREM', c.P .. 'timers', timer)
end

-- All keys of a batch expire together, ttl after its last change.
local function touch(c, batch)
  local ttl = redis.call('HGET', c.P .. 'batch:' .. batch, 'ttl_ms')
  if ttl then
    redis.call('ZADD', c.P .. 'timers', c.now + ttl, 'B' .. batch)
  end
end

-- Set the time when jobs queued now leave the backlog.
local function reset_backlog_expiry(c, batch)
  local age_ms = redis.call('HGET', c.P .. 'batch:' .. batch, 'backlog_age_ms')
  redis.call('ZADD', c.P .. 'timers', c.now + age_ms, 'X' .. batch)
end

-- Gather timers ------------------------------------------------------------------

local function gather_at(c, batch, when)
  redis.call('ZADD', c.P .. 'gathers', when, batch)
  if redis.call('ZRANGE', c.P .. 'gathers', 0, 0)[1] == batch then
    wake(c, 'gather_wake')
  end
end

local function is_complete(c, batch, final)
  return final == '1' and redis.call('SCARD', c.P .. 'unsettled:' .. batch) == 0
end

-- Whether a detector's entry among the reasons says that its job has expired. Version 0.7.0 stores a sentence for the code.
local function has_expired(reason)
  return reason == 'superseded|' .. EXPIRED_CODE or reason == 'superseded|left the backlog unprocessed: too old'
end

-- Whether a detector's entry among the reasons says that its job is left for the backlog, and has not expired there.
local function is_deferred(reason)
  return reason and string.sub(reason, 1, 10) == 'superseded' and not has_expired(reason)
end

-- Whether detectors that were deferred to the backlog may still give results, each of which would trigger a new summary.
local function has_deferred_detectors(c, batch)
  for _, reason in ipairs(redis.call('HVALS', c.P .. 'reasons:' .. batch)) do
    if is_deferred(reason) then
      return true
    end
  end
  return false
end

-- The deferred detectors whose raws have not arrived. The first summary does not wait for them, but a later one misses them.
local function list_deferred_without_raws(c, batch)
  local waiting, found = redis.call('SMEMBERS', c.P .. 'waiting:' .. batch), {}
  for i, reason in pairs(query_many('HMGET', c.P .. 'reasons:' .. batch, waiting)) do
    if is_deferred(reason) then
      found[#found + 1] = waiting[i]
    end
  end
  return found
end

-- Whether a detector has ended, with or without a result, since the summary with these counts. The finished set only grows,
-- so its size shows a change. n_reasons is nil if the summary is from an earlier release, or from before a loss of the data.
local function has_new_outcomes(c, batch, n_finished, n_reasons)
  return redis.call('SCARD', c.P .. 'finished:' .. batch) ~= n_finished
    or (n_reasons ~= nil and redis.call('HLEN', c.P .. 'reasons:' .. batch) > n_reasons)
end

-- The time of a batch's first summary: when it is complete, soon after its first result, or at its deadline.
local function find_first_gather_time(c, fields, complete)
  if complete then
    return c.now
  end
  if fields.first_ms then
    return math.min(fields.first_ms + fields.gather_ms, tonumber(fields.deadline_ms))
  end
  return fields.deadline_ms
end

-- Whether the last summary of a batch is out of date.
local function needs_regather(c, batch, fields, complete)
  local has_become_complete = complete and fields.gathered_open == '1' -- builds and requests wait for that
  local has_awaited_raws = fields.awaits_raws == '1' -- its verdict is provisional, even if they never come
  return has_become_complete or has_awaited_raws
    or has_new_outcomes(c, batch, tonumber(fields.gathered_n), tonumber(fields.gathered_reasons or ''))
    or #list_deferred_without_raws(c, batch) > 0
end

-- The time of a later summary. While more results may come, it waits for them, so that they share one summary.
local function choose_regather_time(c, batch, fields, complete)
  if complete and not has_deferred_detectors(c, batch) then
    return c.now
  end
  if fields.regather_at then
    return fields.regather_at
  end

  local due = (fields.first_ms or c.now) + fields.regather_ms
  if due <= c.now then
    due = c.now + fields.regather_ms
  end
  redis.call('HSET', c.P .. 'batch:' .. batch, 'regather_at', due) -- so that it stays due if its gatherer dies
  return due
end

-- Set the gather timer of a batch after any change of its sets of detectors.
local function schedule_gather(c, batch)
  local fields = read_batch(c, batch, 'gathering', 'version', 'final', 'first_ms', 'gather_ms', 'deadline_ms',
    'regather_ms', 'regather_at', 'gathered_n', 'gathered_reasons', 'gathered_open', 'awaits_raws')
  if not fields.version or fields.gathering == '1' then
    return -- unknown batch, or a gather is running, which sets the timer at its end
  end

  local complete = is_complete(c, batch, fields.final)
  if fields.version == '0' then
    gather_at(c, batch, find_first_gather_time(c, fields, complete))
  elseif needs_regather(c, batch, fields, complete) then
    gather_at(c, batch, choose_regather_time(c, batch, fields, complete))
  else
    redis.call('ZREM', c.P .. 'gathers', batch)
  end
end

-- Call this after a detector's result. It reschedules the gather only if the result can change its time, which is rare.
local function reschedule_after_result(c, batch)
  local fields = read_batch(c, batch, 'first_ms', 'version', 'final')
  local is_first = not fields.first_ms
  if is_first then
    redis.call('HSET', c.P .. 'batch:' .. batch, 'first_ms', c.now)
    touch(c, batch)
  end
  if is_first or fields.version ~= '0' or is_complete(c, batch, fields.final) then
    schedule_gather(c, batch)
  end
end

-- Ask for a new summary after a change that has_new_outcomes() cannot count, even if a gather is running.
local function request_regather(c, batch)
  redis.call('HSET', c.P .. 'batch:' .. batch, 'gathered_reasons', -1, 'gather_reasons', -1)
end

-- End a detector without a result.
local function settle(c, batch, detector, state, reason)
  local had_reason = redis.call('HSET', c.P .. 'reasons:' .. batch, detector, state .. '|' .. (reason or '')) == 0
  if had_reason and state ~= 'superseded' then -- a deferred detector is lost
    request_regather(c, batch)
  end
  redis.call('SREM', c.P .. 'waiting:' .. batch, detector)
  redis.call('SREM', c.P .. 'unsettled:' .. batch, detector)
end
