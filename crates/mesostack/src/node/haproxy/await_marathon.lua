-- Returns true if a server accepts a connection. The checks notice an instance that has exited only after a second.
local function accepts(server)
    local address, port = server:get_addr():match("^(.*):(%d+)$")
    local socket = core.tcp()
    socket:settimeout(1)
    local is_connected = socket:connect(address, tonumber(port))
    socket:close()
    return is_connected
end

-- Returns true if the backend has servers that are up, and each of them accepts connections.
local function has_leader(backend)
    local is_found = false
    for _, server in pairs(backend.servers) do
        if server:get_stats().status:find("^UP") then
            if not accepts(server) then return false end
            is_found = true
        end
    end
    return is_found
end

-- Seconds without a leader after which no election is expected, and requests do not wait.
local longest_election = 30

-- Delays a request while Marathon changes its leader, for up to `longest_wait` seconds.
core.register_action("await_marathon", { "http-req" }, function()
    local backend, deadline = core.backends["leading-marathon"], core.now().sec + longest_wait
    while not has_leader(backend) and core.now().sec < deadline do
        local stats = backend:get_stats()
        if stats.status == "DOWN" and stats.lastchg >= longest_election then return end
        core.msleep(200)
    end
end)
