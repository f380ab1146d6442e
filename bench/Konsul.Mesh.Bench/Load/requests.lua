-- A wrk script that sends the requests of a file in a cycle. Each request is preceded by a line with its length.
local requests, at = {}, 0

-- The URL's host is only the TLS server name.
local resolve = wrk.resolve
function wrk.resolve(_, port)
  resolve("127.0.0.1", port)
end

function init(args)
  local file = assert(io.open(args[1], "rb"))
  for length in file:lines() do
    requests[#requests + 1] = file:read(tonumber(length))
  end
  file:close()
end

function request()
  at = at % #requests + 1
  return requests[at]
end
