-- Restarting workers -------------------------------------------------------------------------

-- restart_workers: ARGV pool, or '' for all; optionally a single worker. Returns how many workers will restart.
register_freeing('rapid_v1_restart_workers', function(keys, args)
  local c, n_ordered = context(keys), 0
  local P = c.P
  for _, id in ipairs(redis.call('ZRANGE', P .. 'workers', 0, -1)) do
    local pools = redis.call('HGET', P .. 'worker:' .. id, 'pools')
    local serves = pools and (args[1] == '' or has_item(pools, args[1]))
    if serves and (not args[2] or args[2] == id) then
      redis.call('DEL', P .. 'restart:' .. id)
      redis.call('LPUSH', P .. 'restart:' .. id, '1')
      redis.call('PEXPIRE', P .. 'restart:' .. id, WAKE_TTL_MS)
      n_ordered = n_ordered + 1
    end
  end
  count(c, 'restarts_ordered', n_ordered)
  return n_ordered
end)
