-- The job queue's Lua. Redis provides the first two globals, and rapid/job_queue/library.py the others.
std = "lua51"
read_globals = { "redis", "cjson", "require", "FORMAT", "LIBRARY" }
max_line_length = 140
