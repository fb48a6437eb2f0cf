-- Leader election of the publish processes ---------------------------------------------------------------
-- It uses the server's real time, because outside readers do not know a replay's clock.

-- publish_lead: ARGV process id, ttl_ms. Acquires or renews the lease on publishing. Returns whether the caller holds it,
-- and its remaining time (ms).
register_freeing('rapid_v1_publish_lead', function(keys, args)
  local P = keys[1]
  local holder = redis.call('GET', P .. 'publish_lead')
  if holder and holder ~= args[1] then
    return {0, math.max(redis.call('PTTL', P .. 'publish_lead'), 1)}
  end
  redis.call('SET', P .. 'publish_lead', args[1], 'PX', args[2])
  redis.call('DEL', P .. 'publish_lead_wake')
  return {1, tonumber(args[2])}
end)

-- publish_resign: ARGV process id. Releases the lease, and wakes a standby process.
register_freeing('rapid_v1_publish_resign', function(keys, args)
  local P = keys[1]
  if redis.call('GET', P .. 'publish_lead') ~= args[1] then
    return 0
  end
  redis.call('DEL', P .. 'publish_lead')
  redis.call('LPUSH', P .. 'publish_lead_wake', '1')
  redis.call('PEXPIRE', P .. 'publish_lead_wake', 60000)
  return 1
end)
