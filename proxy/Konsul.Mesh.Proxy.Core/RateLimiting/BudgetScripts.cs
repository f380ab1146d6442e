namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// Atomic Lua scripts for Redis. They use only its clock, in microseconds since 2025, so that a 53-bit mantissa has room for fractions. A
/// key expires when its budget is full. The fifth argument is <see cref="BudgetRequest.UsedAtLeast"/>. Each returns the units granted, the
/// microseconds until enough are available (if too few were), the microseconds until the key expires, and <see cref="BudgetGrant.Used"/>.
/// </summary>
internal static class BudgetScripts
{
    private const string Now = """
        local time = redis.call('TIME')
        local now = (time[1] - 1735689600) * 1000000 + time[2]

        """;

    /// <summary>The algorithm of <see cref="Gcra"/>. Arguments: microseconds per unit, burst, least and most units.</summary>
    /// <remarks>
    /// The value is the time at which the bucket is full, to three decimals. Further decimals hold the time of the write (16 digits) and
    /// the picoseconds per unit then, so that after an edit the used units are converted to the new rate and capped at the new burst.
    /// Proxies of earlier releases read the same value as a plain number, and write it without those decimals. A rejection does not store
    /// the conversion: a proxy that still has the previous limit would otherwise keep refilling the bucket for the others.
    /// </remarks>
    public const string Gcra = Now + """
        local each, burst, least, most = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
        local interval = string.format('%.0f', math.max(1, each * 1000000))
        local function ttl(full) return math.ceil((full - now) / 1000) + 1 end
        local function save(full) redis.call('SET', KEYS[1], string.format('%.3f%016.0f', full, now) .. interval, 'PX', ttl(full)) end

        local stored, tag = string.match(redis.call('GET', KEYS[1]) or '0', '^(%d+%.?%d?%d?%d?)(%d*)$')
        local full = tonumber(stored)
        if #tag > 16 then
            local written, before = tonumber(tag:sub(1, 16)), tag:sub(17)
            if before ~= interval then
                full = written + (full - written) * (interval / before)
            end
            full = math.min(full, written + burst * each)
            if full > math.max(tonumber(stored), now) then
                redis.call('PEXPIRE', KEYS[1], ttl(full))
            end
        elseif full > now + burst * each then
            full = now + burst * each
            save(full)
        end

        full = math.max(full, now)
        local seeded = now + tonumber(ARGV[5]) * each
        if seeded > full then
            full = seeded
            save(full)
        end
        local free = burst - (full - now) / each
        if free < least - 0.000001 then
            return {'0', string.format('%.0f', math.ceil((least - free) * each)), string.format('%.0f', full - now), '0'}
        end
        local units = math.max(least, math.min(most, math.floor(free + 0.000001)))
        full = math.max(now, full + units * each)
        save(full)
        return {string.format('%.0f', units), '0', string.format('%.0f', full - now), '0'}
        """;

    /// <summary>
    /// A sliding window log that does not record rejected requests. Arguments: window in microseconds, limit, units, a unique ID.
    /// </summary>
    public const string Log = Now + """
        local window, limit, units = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
        if units < 0 then
          for _, newest in ipairs(redis.call('ZRANGE', KEYS[1], units, -1)) do redis.call('ZADD', KEYS[1], '-inf', newest) end
        end
        redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - window)
        local used = redis.call('ZCARD', KEYS[1])
        local seeded = math.floor(tonumber(ARGV[5]) + 0.5)
        if seeded > used then
            for i = used + 1, seeded do redis.call('ZADD', KEYS[1], now, ARGV[4] .. 's' .. i) end
            redis.call('PEXPIRE', KEYS[1], math.ceil(window / 1000) + 1)
            used = seeded
        end
        local over = used + units - limit
        if over > 0 then
            local last = redis.call('ZRANGE', KEYS[1], over - 1, over - 1, 'WITHSCORES')
            return {'0', string.format('%.0f', (last[2] or now) + window - now), ARGV[1], tostring(used)}
        end
        for i = 1, units do
            redis.call('ZADD', KEYS[1], now, ARGV[4] .. i)
        end
        redis.call('PEXPIRE', KEYS[1], math.ceil(window / 1000) + 1)
        return {ARGV[3], '0', ARGV[1], tostring(used + math.max(units, 0))}
        """;
}
