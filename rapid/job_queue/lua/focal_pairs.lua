-- Intra-/extra-focal pairs.
-- The field 'pair' of the control hash is 'order|until|awaits' of the newest enqueued exposure. awaits is 1 if that is the
-- first exposure of a pair. The wait for the second ends with a newer exposure of any kind, or at the time until.

local FocalPairs = {}

local PAIR_TTL_MS = 600000 -- after ten minutes, the partner is no longer expected

-- Update this field after an exposure was enqueued. Older exposures and those forced into the backlog do not count.
function FocalPairs.update_pair_state(c, options)
  local order, until_ms = string.match(c.control.pair or "", "^(%d+)|(%d+)|")
  if options.forced == 1 or (order and c.now < tonumber(until_ms) and options.order < tonumber(order)) then
    return
  end
  redis.call(
    "HSET",
    c.P .. "control",
    "pair",
    string.format("%.0f|%.0f|%d", options.order, c.now + PAIR_TTL_MS, options.pair or 0)
  )
end

-- Whether the first exposure of a pair was enqueued and the second is due.
function FocalPairs.is_between_pair(c)
  local until_ms, awaits = string.match(c.control.pair or "", "^%d+|(%d+)|(%d)$")
  return awaits == "1" and c.now < tonumber(until_ms)
end

return FocalPairs
