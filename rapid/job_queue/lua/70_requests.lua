-- Requests -----------------------------------------------------------------------------------
-- The key requests is the inbox: anyone adds to it, and the leading head reads it as the group "head". The state of a
-- request is one document, request:ID. Its changes are a stream, request_log:ID, on which clients block. Its answer is a
-- list with one element, answer:ID, for users of plain redis-cli. A ticket is the id that a duplicate submission got.

local REQUEST_LOG_KEPT = 200
local REQUESTS_KEPT = 5000
local REFUSED_KEPT = 1000
local TAKEN_PER_CALL = 200

local function is_leader_token(c, token)
  local leading = redis.call('HGET', c.P .. 'leader', 'token')
  return not leading or tonumber(leading) <= tonumber(token)
end

local function log_change(c, id, change, keep_ms)
  redis.call('XADD', c.P .. 'request_log:' .. id, 'MAXLEN', '~', REQUEST_LOG_KEPT, '*', 'change', change)
  redis.call('PEXPIRE', c.P .. 'request_log:' .. id, keep_ms)
end

local function put_answer(c, id, document, keep_ms)
  redis.call('DEL', c.P .. 'answer:' .. id)
  redis.call('RPUSH', c.P .. 'answer:' .. id, document)
  redis.call('PEXPIRE', c.P .. 'answer:' .. id, keep_ms)
end

local function remove_from_inbox(c, ids)
  for _, id in ipairs(ids) do
    redis.call('XACK', c.P .. 'requests', 'head', id)
    redis.call('XDEL', c.P .. 'requests', id)
  end
end

-- request_put: KEYS prefix, inbox. ARGV the head's fencing token, id, document, change (JSON), keep_ms, how it ended ('',
-- 'final', 'refused'), counter to increment or '', tickets (separated by spaces), inbox entries to remove (likewise),
-- the answer for the sender if it differs from the document, and optionally 'unlisted'. Returns the job queue's time.
register_freeing('rapid_v1_request_put', function(keys, args)
  local c, id, document, change, keep_ms, ended = context(keys), args[2], args[3], args[4], args[5], args[6]
  local P = c.P
  if not is_leader_token(c, args[1]) then
    return refused('not_leader', 'another head leads')
  end
  redis.call('SET', P .. 'request:' .. id, document, 'PX', keep_ms)
  log_change(c, id, change, keep_ms)
  if ended == 'refused' then
    redis.call('LPUSH', P .. 'requests_refused', id)
    while redis.call('LLEN', P .. 'requests_refused') > REFUSED_KEPT do
      local oldest = redis.call('RPOP', P .. 'requests_refused')
      redis.call('DEL', P .. 'request:' .. oldest, P .. 'request_log:' .. oldest, P .. 'answer:' .. oldest)
    end
  elseif args[11] ~= 'unlisted' then
    redis.call('ZADD', P .. 'requests_recent', 'NX', c.now, id)
    redis.call('ZREMRANGEBYRANK', P .. 'requests_recent', 0, -1 - REQUESTS_KEPT)
  end
  local tickets = split_ids(args[8])
  for _, ticket in ipairs(tickets) do
    log_change(c, ticket, change, keep_ms)
  end
  if ended ~= '' then
    redis.call('SREM', P .. 'requests_open', id)
    local answer = args[10] or document
    put_answer(c, id, answer, keep_ms)
    for _, ticket in ipairs(tickets) do
      put_answer(c, ticket, answer, keep_ms)
    end
  else
    redis.call('SADD', P .. 'requests_open', id)
  end
  if args[7] ~= '' then
    count(c, args[7])
  end
  remove_from_inbox(c, split_ids(args[9]))
  emit(c, 'request_changed', nil, nil, change)
  return c.now
end)

-- request_repeat: KEYS prefix, inbox. ARGV the head's fencing token, ticket, id of the original request, a document that
-- points to the original, change (JSON), keep_ms, the answer or ''. Records a duplicate submission.
register_freeing('rapid_v1_request_repeat', function(keys, args)
  local c = context(keys)
  if not is_leader_token(c, args[1]) then
    return refused('not_leader', 'another head leads')
  end
  redis.call('SET', c.P .. 'request:' .. args[2], args[4], 'PX', args[6])
  log_change(c, args[2], args[5], args[6])
  if args[7] ~= '' then
    put_answer(c, args[2], args[7], args[6])
  end
  count(c, 'requests_repeated')
  remove_from_inbox(c, {args[2]})
  return c.now
end)

-- request_done: KEYS prefix, inbox. ARGV ids of inbox entries that get no answer, i.e. cancellations. Removes them.
register_freeing('rapid_v1_request_done', function(keys, args)
  remove_from_inbox(context(keys), args)
  return 1
end)

-- request_take: KEYS prefix, inbox, a list that a script pushes to. ARGV source, kind. Moves the entries of the list to
-- the inbox, the oldest first, in one atomic step, so that none is lost or read twice. Returns their number.
register_freeing('rapid_v1_request_take', function(keys, args)
  local c, taken = context(keys), 0
  while taken < TAKEN_PER_CALL do
    local value = redis.call('RPOP', keys[3])
    if not value then
      break
    end
    redis.call('XADD', c.P .. 'requests', '*', 'door', args[1], 'kind', args[2], 'value', string.sub(value, 1, 100000))
    taken = taken + 1
  end
  return taken
end)
