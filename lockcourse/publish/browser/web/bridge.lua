-- The Lua half of adapters/lupa.py. Messages from Python are Lua source, and those to it are JSON.
-- This build of Lua cannot register functions of the host. Calls to Python therefore go through
-- os.execute(), which lua.mjs replaces, and their results arrive in the registry.

-- A script may overwrite any global, so keep what the bridge needs.
local globals, registry, send_to_python = _G, debug.getregistry(), os.execute
local error, ipairs, loadstring, pairs, pcall = error, ipairs, loadstring, pairs, pcall
local getmetatable, newproxy, select, setfenv = getmetatable, newproxy, select, setfenv
local concat, tostring, type, unpack = table.concat, tostring, type, unpack
local byte, format, gmatch, gsub = string.byte, string.format, string.gmatch, string.gsub
local rawget, tonumber = rawget, tonumber
os.execute = nil

local references, last_reference = {}, 0 -- the values that Python refers to, by number
local proxies, object_ids = {}, {} -- the stand-ins for Python objects by ID, and the reverse

local function pack(...)
  return { n = select("#", ...), ... }
end

local function escape(character)
  return format("\\u%04x", byte(character))
end

local function to_json(value)
  local kind = type(value)
  if kind == "string" then
    return '"' .. gsub(value, '[%z\1-\31"\\\127-\255]', escape) .. '"'
  elseif kind == "number" then
    return value ~= value and "NaN" or (gsub(format("%.17g", value), "inf", "Infinity"))
  elseif kind == "nil" then
    return "null"
  elseif kind == "boolean" then
    return tostring(value)
  elseif object_ids[value] then
    return format('["python",%.0f]', object_ids[value])
  end
  last_reference = last_reference + 1
  references[last_reference] = value
  return format('["%s",%d]', kind, last_reference)
end

local function encode(values)
  local parts = {}
  for index = 1, values.n do
    parts[index] = to_json(values[index])
  end
  return "[" .. concat(parts, ",") .. "]"
end

-- The names that a message from Python may use.
local scope = { R = references, tonumber = tonumber }

local function decode(text)
  return setfenv(loadstring("return " .. text), scope)()
end

local function ask_python(...)
  send_to_python(encode(pack(...)))
  local reply = decode(registry.reply)
  if not reply[1] then
    error(reply[2], 0)
  end
  return unpack(reply, 2, reply.n)
end

function scope.callable(id)
  return function(...)
    return ask_python("call", id, ...)
  end
end

function scope.object(id)
  if not proxies[id] then
    local proxy = newproxy(true)
    getmetatable(proxy).__tostring = function()
      return ask_python("str", id)
    end
    proxies[id], object_ids[proxy] = proxy, id
  end
  return proxies[id]
end

-- C's long has 32 bits here and 64 on a server. Two functions would silently give other results.

local function call_builtin(name, builtin, ...)
  local succeeded, result = pcall(builtin, ...)
  if not succeeded then
    error(gsub(result, "'%?'", "'" .. name .. "'"), 3)
  end
  return result
end

function string.format(...)
  local result, index = call_builtin("format", format, ...), 1
  for conversion in gmatch(gsub(..., "%%%%", ""), "%%[^%a]*(%a)") do
    index = index + 1
    local value = tonumber((select(index, ...)))
    local minimum = ({ d = -2 ^ 31, i = -2 ^ 31, o = 0, u = 0, x = 0, X = 0 })[conversion]
    if minimum and (value < minimum or value >= minimum + 2 ^ 32) then
      ask_python("refuse", "string.format")
    end
  end
  return result
end

function globals.tonumber(...)
  local result, base = call_builtin("tonumber", tonumber, ...), select(2, ...)
  if result and base and base ~= 10 and result >= 2 ^ 31 then
    ask_python("refuse", "tonumber")
  end
  return result
end

-- Each operation receives the request, whose first item is its name, and returns a packed list.
local operations = {}

function operations.globals()
  return pack(globals)
end

function operations.get(request)
  if request[2] == globals then -- fakeredis lets Python read a missing global, but not Lua code.
    return pack(rawget(globals, request[3]))
  end
  return pack(request[2][request[3]])
end

function operations.set(request)
  request[2][request[3]] = request[4]
  return pack()
end

function operations.call(request)
  return pack(request[2](unpack(request, 3, request.n)))
end

function operations.keys(request)
  local keys = pack()
  for key in pairs(request[2]) do
    keys.n = keys.n + 1
    keys[keys.n] = key
  end
  return keys
end

function operations.execute(request)
  local chunk, problem = loadstring(request[2], "<python>")
  if not chunk then
    error("error loading code: " .. problem, 0)
  end
  return pack(chunk(unpack(request, 3, request.n)))
end

function operations.table(request)
  local result = {}
  for index = 2, request.n, 2 do
    result[request[index]] = request[index + 1]
  end
  return pack(result)
end

function registry.request(text)
  local request, released = decode(text)
  for _, number in ipairs(released) do
    references[number] = nil
  end
  local succeeded, result = pcall(operations[request[1]], request)
  return format("[%s,", tostring(succeeded)) .. encode(succeeded and result or pack(result)) .. "]"
end
