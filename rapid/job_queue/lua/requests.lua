-- Requests.
-- The key requests is the inbox: anyone adds to it, and the leading head reads it as the group "head". The state of a
-- request is one document, request:ID. Its changes are a stream, request_log:ID, on which clients block. Its answer is a
-- list with one element, answer:ID, for users of plain redis-cli. A ticket is the id that a duplicate submission got.

local Base = require("base")
local Register = require("register")

local REQUEST_LOG_KEPT = 200
local REQUESTS_KEPT = 5000
local REFUSED_KEPT = 1000
local TAKEN_PER_CALL = 200

local function log_change(c, id, change, keep_ms)
  redis.call("XADD", c.P .. "request_log:" .. id, "MAXLEN", "~", REQUEST_LOG_KEPT, "*", "change", change)
  redis.call("PEXPIRE", c.P .. "request_log:" .. id, keep_ms)
end

local function put_answer(c, id, document, keep_ms)
  redis.call("DEL", c.P .. "answer:" .. id)
  redis.call("RPUSH", c.P .. "answer:" .. id, document)
  redis.call("PEXPIRE", c.P .. "answer:" .. id, keep_ms)
end

local function remove_from_inbox(c, ids)
  for _, id in ipairs(ids) do
    redis.call("XACK", c.P .. "requests", "head", id)
    redis.call("XDEL", c.P .. "requests", id)
  end
end

-- request_put: Takes the keys prefix, inbox, and then the head's fencing token, id, document, change (JSON), keep_ms, how it ended ('',
-- 'final', 'refused'), counter to increment or '', tickets (separated by spaces), inbox entries to remove (likewise),
-- and optionally 'unlisted'. Returns the job queue's time.
Register.freeing(
  "request_put",
  function(c, fencing_token, id, document, change, keep_ms, ended, counter, ticket_ids, inbox_ids, listing_or_nil)
    local P = c.P
    if not Base.is_leader_token(c, fencing_token) then
      return Base.refused("not_leader", "another head leads")
    end
    redis.call("SET", P .. "request:" .. id, document, "PX", keep_ms)
    log_change(c, id, change, keep_ms)
    if ended == "refused" then
      redis.call("LPUSH", P .. "requests_refused", id)
      while redis.call("LLEN", P .. "requests_refused") > REFUSED_KEPT do
        local oldest = redis.call("RPOP", P .. "requests_refused")
        redis.call("DEL", P .. "request:" .. oldest, P .. "request_log:" .. oldest, P .. "answer:" .. oldest)
      end
    elseif listing_or_nil ~= "unlisted" then
      redis.call("ZADD", P .. "requests_recent", "NX", c.now, id)
      redis.call("ZREMRANGEBYRANK", P .. "requests_recent", 0, -1 - REQUESTS_KEPT)
    end
    local tickets = Base.split_ids(ticket_ids)
    for _, ticket in ipairs(tickets) do
      log_change(c, ticket, change, keep_ms)
    end
    if ended ~= "" then
      redis.call("SREM", P .. "requests_open", id)
      put_answer(c, id, document, keep_ms)
      for _, ticket in ipairs(tickets) do
        put_answer(c, ticket, document, keep_ms)
      end
    else
      redis.call("SADD", P .. "requests_open", id)
    end
    if counter ~= "" then
      Base.count(c, counter)
    end
    remove_from_inbox(c, Base.split_ids(inbox_ids))
    Base.emit(c, "request_changed", nil, nil, change)
    return c.now
  end
)

-- request_repeat: Takes the keys prefix, inbox, and then the head's fencing token, ticket, id of the original request, a document that
-- points to the original, change (JSON), keep_ms, the answer or ''. Records a duplicate submission.
Register.freeing("request_repeat", function(c, fencing_token, ticket, _original, document, change, keep_ms, answer)
  if not Base.is_leader_token(c, fencing_token) then
    return Base.refused("not_leader", "another head leads")
  end
  redis.call("SET", c.P .. "request:" .. ticket, document, "PX", keep_ms)
  log_change(c, ticket, change, keep_ms)
  if answer ~= "" then
    put_answer(c, ticket, answer, keep_ms)
  end
  Base.count(c, "requests_repeated")
  remove_from_inbox(c, { ticket })
  return c.now
end)

-- request_done: Takes the keys prefix, inbox, and then ids of inbox entries that get no answer, i.e. cancellations. Removes them.
Register.freeing("request_done", function(c, ...)
  remove_from_inbox(c, { ... })
  return 1
end)

-- request_take: Takes the keys prefix, inbox, a list that a script pushes to, and then source, kind. Moves the entries of the list to
-- the inbox, the oldest first, in one atomic step, so that none is lost or read twice. Returns their number.
Register.freeing("request_take", function(c, source, kind)
  local taken = 0
  while taken < TAKEN_PER_CALL do
    local value = redis.call("RPOP", c.keys[3])
    if not value then
      break
    end
    redis.call("XADD", c.P .. "requests", "*", "door", source, "kind", kind, "value", string.sub(value, 1, 100000))
    taken = taken + 1
  end
  return taken
end)
