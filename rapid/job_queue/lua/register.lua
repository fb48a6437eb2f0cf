-- The ways to register a function. Its parameters are the context and the arguments of the call.

local Base = require("base")

local Register = {}

-- A head records the format when it takes the lead. Format 1 has no such record, and an empty job queue fits every format.
function Register.read_format(c)
  return tonumber(c.control.format or "") or (redis.call("EXISTS", c.P .. "leader") == 1 and 1 or FORMAT)
end

function Register.for_any_format(name, flags, callback)
  local function call(keys, args)
    return callback(Base.context(keys), unpack(args))
  end
  redis.register_function({ function_name = LIBRARY .. "_" .. name, callback = call, flags = flags })
end

local function for_this_format(name, flags, callback)
  Register.for_any_format(name, flags, function(c, ...)
    local format = Register.read_format(c)
    if format < FORMAT then
      return Base.refused("format", "an older version has written the job queue: start a head, which rebuilds it")
    elseif format > FORMAT then
      return Base.refused("format", "a newer version has written the job queue: upgrade, or empty Redis to go back")
    end
    return callback(c, ...)
  end)
end

-- A server that is out of memory refuses the functions that add work. Those that finish, delete or read something must
-- still run, because nothing else frees the job queue's memory.
function Register.adding(name, callback)
  for_this_format(name, {}, callback)
end

function Register.freeing(name, callback)
  for_this_format(name, { "allow-oom" }, callback)
end

function Register.reading(name, callback)
  for_this_format(name, { "no-writes" }, callback)
end

return Register
