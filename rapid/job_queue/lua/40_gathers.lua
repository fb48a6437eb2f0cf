-- Gathers, which combine the results of a batch's detectors into a summary. See 00_base.lua for the terms.

-- A consistent snapshot of a batch, as lists of detectors and flat hashes. replies.py decodes it.
local function read_batch_state(c, batch)
  local P = c.P
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'spec', 'info', 'pool', 'posted_ms', 'first_ms', 'last_ms', 'version',
    'gathering', 'final', 'gathered_n', 'order', 'forced')
  if not f[1] then
    return nil
  end
  local running, last_ms = summarise_leases(c, batch)
  for i = 1, #f do
    f[i] = f[i] or ''
  end
  f[6] = f[5] ~= '' and string.format('%.0f', math.max(last_ms, tonumber(f[5]))) or ''
  f[#f + 1] = is_current(c, f[3], make_score(f[12], f[11])) and 'current' or 'backlog'
  return {batch, f, redis.call('SMEMBERS', P .. 'expected:' .. batch), redis.call('SMEMBERS', P .. 'waiting:' .. batch), running,
    redis.call('SMEMBERS', P .. 'finished:' .. batch), redis.call('HGETALL', P .. 'reasons:' .. batch),
    redis.call('HGETALL', P .. 'metrics:' .. batch)}
end

-- state: ARGV batch. Empty list if unknown.
register_reading('rapid_v1_state', function(keys, args)
  return read_batch_state(context(keys), args[1]) or {}
end)

-- batches: ARGV n. Ids of the batches posted last, newest first.
register_reading('rapid_v1_batches', function(keys, args)
  return redis.call('ZREVRANGE', keys[1] .. 'recent', 0, args[1] - 1)
end)

local function gather_held(c, batch, token)
  local f = redis.call('HMGET', c.P .. 'batch:' .. batch, 'gather_token', 'gathering')
  return f[1] == token and f[2] == '1'
end

-- renew_gather: ARGV batch, token, lease_ms in real time, as claim_gather returned it, and optionally the time that the
-- summary may take (ms)
register_freeing('rapid_v1_renew_gather', function(keys, args)
  local c = context(keys)
  if not gather_held(c, args[1], args[2]) then
    count(c, 'refused')
    return refused('lease_lost', 'gather of ' .. args[1])
  end
  redis.call('ZADD', c.P .. 'timers', c.now + args[3] * c.rate, 'G' .. args[1])
  if args[4] then
    redis.call('HSET', c.P .. 'batch:' .. args[1], 'allowed_ms', args[4])
  end
  return 1
end)

local OLD_NIGHT_TTL_MS = 600000

-- Processing an archive of old raws must not fill the server's memory. So a batch of an earlier night expires soon if all
-- its detectors have results.
local function expire_soon_if_old(c, batch)
  local P = c.P
  local f = redis.call('HMGET', P .. 'batch:' .. batch, 'pool', 'order')
  local newest = read_last_order(c, f[1])
  local is_old = math.floor(f[2] * 2 / SCORES_PER_NIGHT) < math.floor(newest * 2 / SCORES_PER_NIGHT)
  if is_old and string.sub(batch, 1, 7) == 'prompt.'
      and redis.call('SCARD', P .. 'finished:' .. batch) == redis.call('SCARD', P .. 'expected:' .. batch) then
    redis.call('ZADD', P .. 'timers', 'LT', c.now + OLD_NIGHT_TTL_MS, 'B' .. batch)
  end
end

-- complete_gather: ARGV batch, token, data (JSON) for the event, 1 if the summary awaits raws. Returns the version.
register_freeing('rapid_v1_complete_gather', function(keys, args)
  local c, batch = context(keys), args[1]
  local key = c.P .. 'batch:' .. batch
  if not gather_held(c, batch, args[2]) then
    local f = redis.call('HMGET', key, 'gather_done', 'version')
    if f[1] == args[2] then
      return tonumber(f[2]) -- a repeated call: the first reply was lost
    end
    count(c, 'refused')
    return refused('lease_lost', 'gather of ' .. batch)
  end
  clear_timer(c, 'G' .. batch)
  redis.call('HSET', key, 'gathering', 0, 'gather_done', args[2], 'gathered_n', redis.call('HGET', key, 'gather_n'),
    'gathered_open', redis.call('HGET', key, 'gather_open') or 0, 'gather_failures', 0, 'gather_away', 0,
    'gathered_reasons', redis.call('HGET', key, 'gather_reasons') or '', 'awaits_raws', args[4] or 0)
  redis.call('HDEL', key, 'regather_at', 'due_since', 'allowed_ms')
  note_summary(c)
  local version = redis.call('HINCRBY', key, 'version', 1)
  count(c, 'gathers')
  emit(c, 'summary_ready', batch, nil, args[3])
  touch(c, batch)
  expire_soon_if_old(c, batch)
  schedule_gather(c, batch)
  trim_batch(c, batch)
  return version
end)

-- Requeue a failed gather. max_failures 0 means that a store is unavailable: retry with backoff until it succeeds.
local function return_gather(c, batch, error_json, wait_ms, max_failures)
  local key = c.P .. 'batch:' .. batch
  clear_timer(c, 'G' .. batch)
  redis.call('HSET', key, 'gathering', 0, 'allowed_ms', 0)
  note_failure(c, '')
  if max_failures == 0 then
    local n = redis.call('HINCRBY', key, 'gather_away', 1)
    gather_at(c, batch, c.now + math.min(INITIAL_BACKOFF_MS * 2 ^ math.min(n - 1, 10), MAX_BACKOFF_MS))
    return 'queued'
  end
  local failures = redis.call('HINCRBY', key, 'gather_failures', 1)
  count(c, 'gathers_failed')
  if failures >= max_failures then
    redis.call('HDEL', key, 'due_since')
    add_dead_letter(c, batch .. '.gather', batch, '', error_json, failures, '', redis.call('HGET', key, 'spec'))
    return 'dead'
  end
  if wait_ms > 0 then
    gather_at(c, batch, c.now + wait_ms * failures * failures)
  else
    schedule_gather(c, batch)
  end
  return 'queued'
end

-- fail_gather: ARGV batch, token, error (JSON), wait_ms, max_failures. The backoff grows with each failure.
register_freeing('rapid_v1_fail_gather', function(keys, args)
  local c = context(keys)
  if not gather_held(c, args[1], args[2]) then
    count(c, 'refused')
    return refused('lease_lost', 'gather of ' .. args[1])
  end
  return return_gather(c, args[1], args[3], args[4] + 0, args[5] + 0)
end)
