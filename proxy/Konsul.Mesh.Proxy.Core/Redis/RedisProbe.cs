using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Runs the commands that a user of Redis depends on.</summary>
/// <param name="key">A prefix for its keys, which selects the node. They must expire.</param>
internal delegate Task RedisProbe(IDatabase database, RedisKey key);
