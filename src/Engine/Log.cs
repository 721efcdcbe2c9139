using MiniMilvus.Coordinator.Health;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Engine;

/// <summary>Log messages of the host: 1000-1099.</summary>
internal static partial class Log
{
    [LoggerMessage(1000, LogLevel.Critical, "{Role} failed; stopping all roles of this process")]
    public static partial void RoleFailed(ILogger logger, string role, Exception reason);

    [LoggerMessage(1001, LogLevel.Information, "listening: gRPC {Grpc}, HTTP {Http}; data in {Folder}; roles {Roles}")]
    public static partial void Listening(ILogger logger, string grpc, string http, string folder, Roles roles);

    [LoggerMessage(1002, LogLevel.Information, "stopped in {Stages}")]
    public static partial void Stopped(ILogger logger, StageTimes stages);

    [LoggerMessage(1080, LogLevel.Information, "started in {Stages}")]
    public static partial void Started(ILogger logger, StageTimes stages);

    [LoggerMessage(1003, LogLevel.Error, "scrub: damaged: {Problem}")]
    public static partial void Damaged(ILogger logger, string problem);

    [LoggerMessage(1004, LogLevel.Information, "scrub: {Blocks} blocks and {Objects} objects read, {Damaged} damaged")]
    public static partial void Scrubbed(ILogger logger, long blocks, long objects, int damaged);

    [LoggerMessage(1005, LogLevel.Warning, "scrub: this round ended early: {Reason}")]
    public static partial void ScrubEndedEarly(ILogger logger, string reason);

    [LoggerMessage(1008, LogLevel.Error, "{Method} failed")]
    public static partial void CallFailed(ILogger logger, string method, Exception reason);

    [LoggerMessage(1009, LogLevel.Information, "other roles reach this process at {Address}")]
    public static partial void RolesListening(ILogger logger, string address);

    [LoggerMessage(1010, LogLevel.Information, "TLS: now serving the new certificate in '{Path}'")]
    public static partial void CertificateRenewed(ILogger logger, string path);

    [LoggerMessage(1011, LogLevel.Warning, "TLS: cannot load the changed files; the old certificate stays in use: {Reason}")]
    public static partial void CertificateRefused(ILogger logger, string reason);

    [LoggerMessage(1041, LogLevel.Information, "cluster version is now {Version}: older releases are rejected")]
    public static partial void ClusterVersionRaised(ILogger logger, int version);

    [LoggerMessage(1015, LogLevel.Information, "log store {Id} is up at {Address}, zone '{Zone}'")]
    public static partial void StoreRegistered(ILogger logger, string id, string address, string zone);

    [
        LoggerMessage(
            1016, LogLevel.Warning, "log store {Id} cannot register with the metadata store; still serving, and retrying: {Reason}")]
    public static partial void StoreUnregistered(ILogger logger, string id, string reason);

    [LoggerMessage(1017, LogLevel.Information, "log store {Id} is draining: {Segments} log segments are left; remove it when none remain")]
    public static partial void StoreDrains(ILogger logger, string id, int segments);

    [LoggerMessage(1018, LogLevel.Information, "graphs are built and searched with {Set} instructions (common.simdType)")]
    public static partial void Instructions(ILogger logger, InstructionSet set);

    [LoggerMessage(1022, LogLevel.Warning, "not all channels and shards were handed over to other nodes before shutdown: {Reason}")]
    public static partial void NotHandedOver(ILogger logger, string reason);

    [LoggerMessage(1021, LogLevel.Information, "standing by to take over when the active coordinator stops: {Owner}")]
    public static partial void StandingBy(ILogger logger, string owner);

    [LoggerMessage(1048, LogLevel.Information, "rehearsed a takeover in {Seconds:0.0} s")]
    public static partial void WarmedUp(ILogger logger, double seconds);

    [LoggerMessage(1047, LogLevel.Information, "the standby's warm-up did not finish, so a takeover may be slower: {Reason}")]
    public static partial void NotWarmedUp(ILogger logger, string reason);

    [LoggerMessage(1060, LogLevel.Information, "no disk cache, because {Folder} does not exist: create it, or set Cache:Folder")]
    public static partial void NoCacheFolder(ILogger logger, string folder);

    [LoggerMessage(1061, LogLevel.Warning, "no disk cache, because {Folder} cannot be used (Cache:Folder): {Reason}")]
    public static partial void CacheFolderUnusable(ILogger logger, string folder, string reason);

    [LoggerMessage(1062, LogLevel.Warning, "recovery did not finish within {Limit}; some collections may still be unavailable")]
    public static partial void SlowRecovery(ILogger logger, TimeSpan limit);

    [LoggerMessage(1063, LogLevel.Information, "waiting {Seconds} s for the previous server's lease on the bucket to expire ({Holder})")]
    public static partial void WaitingForBucket(ILogger logger, double seconds, string holder);

    [LoggerMessage(1064, LogLevel.Information, "creating a new database in bucket '{Bucket}' with root path '{RootPath}'")]
    public static partial void NewBucketDeployment(ILogger logger, string bucket, string rootPath);

    [LoggerMessage(1070, LogLevel.Warning, "cannot reach {Peer}: {Reason}")]
    public static partial void LinkBroken(ILogger logger, Peer peer, string reason);

    [LoggerMessage(1071, LogLevel.Information, "{Peer} is reachable again")]
    public static partial void LinkRepaired(ILogger logger, Peer peer);

    [LoggerMessage(1068, LogLevel.Debug, "cleanup postponed: {Reason}")]
    public static partial void CleanupPostponed(ILogger logger, string reason);

    [LoggerMessage(1012, LogLevel.Warning, "TLS: rejected a plaintext connection from {Client}")]
    public static partial void PlainTextRefused(ILogger logger, string client);
}
